using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// Deletes a channel unless it has new messages. Iggy has no conditional deletion, so the channel is renamed first, after which it receives nothing. Messages that arrived just before
/// are moved to a new channel. All methods throw <see cref="StoreException"/>.
/// </summary>
internal sealed class ChannelRemoval(IggyStore store)
{
    private const int BatchMessages = 512;

    /// <summary>The reader whose progress in a renamed channel says which messages may be deleted. In an inbox, that of its node does.</summary>
    private const string Reader = "chirps.removal";

    /// <summary>Precedes the name of a renamed channel that is not an inbox. No node has such a name, so version 0.5 leaves it alone.</summary>
    private const string ChannelMark = "*";

    /// <inheritdoc cref="IChannelStore.DeleteIfUnchangedAsync"/>
    public async Task<bool> RunAsync(string channel, ulong end, CancellationToken cancellationToken)
    {
        if (await store.DescribeAsync(channel, 0, cancellationToken).ConfigureAwait(false) is not { } partition || HasMessagesFrom(partition, end))
        {
            return false;
        }

        var owner = DurableChannels.NodeOf(channel);
        if (owner is null && partition.Messages > 0)
        {
            await store.StoreProgressAsync(channel, 0, Reader, partition.End, cancellationToken).ConfigureAwait(false);
        }

        var removed = DurableChannels.RemovedPrefix + (owner?.ToString() ?? ChannelMark + channel);
        await store.RenameAsync(channel, removed, cancellationToken).ConfigureAwait(false);
        await FinishAsync(channel, removed, partition.End, cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <summary>Completes a deletion that was interrupted after the renaming.</summary>
    public async Task FinishAsync(string removed, CancellationToken cancellationToken)
    {
        var name = removed[DurableChannels.RemovedPrefix.Length..];
        var isInbox = MemberId.TryParse(name, out var owner);
        if (isInbox || name.StartsWith(ChannelMark, StringComparison.Ordinal))
        {
            var (channel, reader) = isInbox ? (DurableChannels.Inbox(owner), DurableChannels.ReaderOf(owner)) : (name[ChannelMark.Length..], Reader);
            var next = await store.LoadProgressAsync(removed, 0, reader, cancellationToken).ConfigureAwait(false) ?? 0;
            await FinishAsync(channel, removed, next, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>An empty poll does not prove the opposite: after a full disk, Iggy 0.8 counts messages and returns none.</summary>
    private static bool HasMessagesFrom(PartitionSummary partition, ulong offset) => partition.Messages > 0 && partition.End > offset;

    /// <summary>Moves the messages from an offset on back, and deletes the renamed channel. After a failure it remains, for the next attempt.</summary>
    private async Task FinishAsync(string channel, string removed, ulong next, CancellationToken cancellationToken)
    {
        while (await store.DescribeAsync(removed, ExactEnds.All, cancellationToken).ConfigureAwait(false) is { Partitions: [var partition] } state)
        {
            if (!HasMessagesFrom(partition, next))
            {
                await store.DeleteAsync(removed, cancellationToken).ConfigureAwait(false);
                return;
            }

            var messages = new List<IggyMessage>();
            using var found = await store.FindAsync(removed, 0, Seek.Offset(next), BatchMessages, cancellationToken).ConfigureAwait(false);
            foreach (var message in found)
            {
                messages.Add(new IggyMessage(message.Payload.ToArray()) { Id = message.Id, UserHeaders = message.UserHeaders.ToArray(), OriginMicroseconds = message.OriginMicroseconds });
                next = message.Offset + 1;
            }

            if (messages.Count == 0)
            {
                return;
            }

            await store.EnsureAsync(channel, new ChannelLayout(1, state.Summary.Retention), cancellationToken).ConfigureAwait(false);
            (await new ChannelWriter(new FixedSource(store, 1)).WriteAsync(channel, 0, messages.ToArray(), cancellationToken).ConfigureAwait(false)).EnsureStored();
        }
    }
}

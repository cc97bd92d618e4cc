using Chirps.Channels.Backend;
using Chirps.Channels.Format;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Channels.DeadLetters;

/// <summary>Sends copies of the dead letters of one channel to the group, reader or node that could not handle them. Serves one request.</summary>
internal sealed class DeadLetterSender(ChannelBackend backend, IChannelStore store)
{
    private readonly HashSet<(string Channel, string Reader)> _known = [];
    private int _sent;
    private bool? _mayHaveSilos;

    /// <exception cref="ChannelException">The copy was not accepted, or its reader would miss it.</exception>
    public async Task SendAsync(StoredLetter letter, CancellationToken cancellationToken)
    {
        if (letter.Item.Dead is { } dead && dead.Target?.StartsWith(DurableChannels.UnnamedPrefix, StringComparison.Ordinal) == true)
        {
            _mayHaveSilos ??= await MayHaveSilosAsync(dead.Channel, cancellationToken).ConfigureAwait(false);
            if (_mayHaveSilos == false)
            {
                throw new ChannelException(
                    ChannelFault.Refused,
                    $"{_sent} messages were resent. The next one is for a stream subscription without a name, which would miss it, "
                        + $"because the silos that read {dead.Channel} have stopped. Start the silos and their subscribers first");
            }
        }

        var result = await StoreCopyAsync(letter, cancellationToken).ConfigureAwait(false);
        if (result.Outcome is not (Outcome.Persisted or Outcome.Queued))
        {
            throw new ChannelException(ChannelFault.Unavailable, $"{_sent} messages were resent. The dead letter {letter.Report.Id} was not accepted: {result.Reason}");
        }

        _sent++;
    }

    /// <summary>Returns <see langword="false"/> if members have read a channel for subscriptions without a token, and all of them are gone.</summary>
    private async Task<bool> MayHaveSilosAsync(string channel, CancellationToken cancellationToken)
    {
        var records = await store.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        var silos = backend.Members.IntersectBy(records.Select(static record => record.Name), DurableChannels.ReaderOfSilo).ToArray();
        return silos.Length == 0 || silos.Except(backend.GoneMembers).Any();
    }

    private async Task<SendResult> StoreCopyAsync(StoredLetter letter, CancellationToken cancellationToken)
    {
        var copy = letter.Header.StoredAs(letter.Report.Id) with { Original = null };
        if (letter.Item.Dead is { Partition: not DeadLetterHeaders.NoPartition } from)
        {
            if (from.Consumer is not null)
            {
                await CheckKnownAsync(from.Channel, "group", from.Subscription, () => HasGroupAsync(from, cancellationToken)).ConfigureAwait(false);
            }

            var original = await FindOriginalAsync(from, copy.MessageId, cancellationToken).ConfigureAwait(false);
            return await backend.StoreAsync(from.Channel, copy with { Group = from.Target, Original = original }, letter.Item.Payload).ConfigureAwait(false);
        }

        // Versions before 0.3 store the node of the subscriber as the sender.
        var node = letter.Item.Dead?.Consumer is { } name ? MemberId.Parse(name) : copy.Sender;
        var inbox = DurableChannels.Inbox(node);
        await CheckKnownAsync(inbox, "node", node.ToString(), () => HasNodeAsync(node, cancellationToken)).ConfigureAwait(false);
        return await backend.StoreAsync(inbox, copy with { Target = node }, letter.Item.Payload).ConfigureAwait(false);
    }

    /// <summary>A reader that has only stopped gets the copy later. One that was removed may never return, so its letter must keep waiting.</summary>
    private async Task CheckKnownAsync(string channel, string kind, string reader, Func<Task<bool>> isKnown)
    {
        if (!_known.Contains((channel, reader)) && !await isKnown().ConfigureAwait(false))
        {
            throw new ChannelException(
                ChannelFault.Refused,
                $"{_sent} messages were resent. The next one is for {kind} '{reader}', which the store does not know. Start it first, or discard its dead letters");
        }

        _known.Add((channel, reader));
    }

    private async Task<bool> HasGroupAsync(DeadLetterHeaders dead, CancellationToken cancellationToken)
    {
        if (await store.DescribeAsync(dead.Channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is not { } state)
        {
            return false;
        }

        // Not every account may register its readers.
        string[] names = [DurableChannels.GroupPrefix + dead.Subscription];
        return (await store.TryListReadersAsync(dead.Channel, cancellationToken).ConfigureAwait(false)).Any(reader => reader.Name == dead.Subscription)
            || await ChannelStart.StoredAsync(store, dead.Channel, names, state.Partitions.Count, cancellationToken).ConfigureAwait(false) is not null;
    }

    private async Task<bool> HasNodeAsync(MemberId node, CancellationToken cancellationToken)
        => backend.Members.Contains(node) || await store.DescribeAsync(DurableChannels.Inbox(node), ExactEnds.None, cancellationToken).ConfigureAwait(false) is not null;

    /// <returns><see langword="null"/> unless the message is still where it failed. Its channel may have been emptied, or copied to another store.</returns>
    private async Task<MessagePlace?> FindOriginalAsync(DeadLetterHeaders dead, Guid messageId, CancellationToken cancellationToken)
    {
        try
        {
            using var found = await store.FindAsync(dead.Channel, (uint)dead.Partition, Seek.Offset(dead.Offset), 1, cancellationToken).ConfigureAwait(false);
            var isThere = found.TryGetFirst(out var message) && message.Offset == dead.Offset
                && DurableCodec.TryRead(message.UserHeaders, out var header, out _) && header.MessageId == messageId;
            return isThere ? new MessagePlace(dead.Partition, dead.Offset) : null;
        }
        catch (StoreException exception) when (exception.IsMissing || exception.IsOfMessages)
        {
            return null;
        }
    }
}

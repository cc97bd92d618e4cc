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
    private readonly Dictionary<(string Channel, string Reader), bool> _known = [];
    private int _sent;
    private int _refused;
    private string? _firstRefusal;

    /// <returns><see langword="false"/> if its reader would miss the copy, so that the letter must keep waiting.</returns>
    /// <exception cref="ChannelException">The copy was not accepted.</exception>
    public async Task<bool> TrySendAsync(StoredLetter letter, CancellationToken cancellationToken)
    {
        if (await FindMissingReaderAsync(letter, cancellationToken).ConfigureAwait(false) is { } missing)
        {
            _refused++;
            _firstRefusal ??= missing;
            return false;
        }

        var result = await StoreCopyAsync(letter, cancellationToken).ConfigureAwait(false);
        if (result.Outcome != Outcome.Persisted)
        {
            // The outbox can be lost with its disk. A later copy has the same id as the queued one.
            var why = result.Outcome == Outcome.Queued ? "its copy is only in the outbox" : $"its copy was not accepted: {result.Reason}";
            throw new ChannelException(ChannelFault.Unavailable, $"{_sent} messages were resent. The dead letter {letter.Report.Id} still waits, because {why}");
        }

        _sent++;
        return true;
    }

    /// <exception cref="ChannelException">Some letters were not sent.</exception>
    public void ThrowIfRefused()
    {
        if (_refused > 0)
        {
            throw new ChannelException(ChannelFault.Refused, $"{_sent} messages were resent, and {_refused} still wait. The first one is for {_firstRefusal}");
        }
    }

    /// <summary>Versions before 0.3 store the node of the subscriber as the sender.</summary>
    private static MemberId NodeOf(StoredLetter letter) => letter.Item.Dead?.Consumer is { } name ? MemberId.Parse(name) : letter.Header.Sender;

    /// <summary>A group that has only stopped gets the copy later. A removed one may never return, and neither may a node: its successor can have another name.</summary>
    /// <returns>The reader with the remedy; <see langword="null"/> if it will get the copy.</returns>
    private async Task<string?> FindMissingReaderAsync(StoredLetter letter, CancellationToken cancellationToken)
    {
        const string Remedy = "Start it first, or discard its dead letters";
        if (letter.Item.Dead is not { Partition: not DeadLetterHeaders.NoPartition } dead)
        {
            var node = NodeOf(letter);
            return backend.Members.Except(backend.GoneMembers).Contains(node) ? null : $"node '{node}', which does not run. {Remedy}";
        }

        var isUnnamed = dead.Target?.StartsWith(DurableChannels.UnnamedPrefix, StringComparison.Ordinal) == true;
        if (isUnnamed && !await IsKnownAsync("", () => MayHaveSilosAsync(dead.Channel, cancellationToken)).ConfigureAwait(false))
        {
            return $"a stream subscription without a name, which would miss it, because the silos that read {dead.Channel} have stopped. Start the silos and their subscribers first";
        }

        var isKnown = dead.Consumer is null || await IsKnownAsync(dead.Subscription, () => HasGroupAsync(dead, cancellationToken)).ConfigureAwait(false);
        return isKnown ? null : $"group '{dead.Subscription}', which the store does not know. {Remedy}";

        async Task<bool> IsKnownAsync(string reader, Func<Task<bool>> ask)
            => _known.TryGetValue((dead.Channel, reader), out var known) ? known : _known[(dead.Channel, reader)] = await ask().ConfigureAwait(false);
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
            var original = await FindOriginalAsync(from, copy.MessageId, cancellationToken).ConfigureAwait(false);
            return await backend.StoreAsync(from.Channel, copy with { Group = from.Target, Original = original }, letter.Item.Payload).ConfigureAwait(false);
        }

        var node = NodeOf(letter);
        return await backend.StoreAsync(DurableChannels.Inbox(node), copy with { Target = node }, letter.Item.Payload).ConfigureAwait(false);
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

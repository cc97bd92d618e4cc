using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>Where a node without progress begins to read the broadcasts. Thread-safe.</summary>
/// <remarks>
/// Its first start counts, which the age of its inbox shows on the store's clock. Progress could not record it: an empty partition has none, so a restart would skip what was sent meanwhile.
/// </remarks>
/// <param name="node">The node.</param>
/// <param name="time">The clock.</param>
/// <param name="startedAt">The timestamp at which this process of the node started.</param>
internal sealed class BroadcastStart(INodeContext node, TimeProvider time, long startedAt)
{
    private readonly Lock _gate = new();
    private TimeSpan? _untilInbox;
    private Task<ulong?[]>? _starts;

    /// <summary>Records that the inbox exists. The node was running for some time before, and gets the broadcasts of that time too.</summary>
    public TimeSpan InboxExists()
    {
        lock (_gate)
        {
            return _untilInbox ??= time.GetElapsedTime(startedAt);
        }
    }

    /// <returns><see langword="null"/> to read everything, without a gap for what has expired.</returns>
    /// <exception cref="StoreException">The store failed, or the inbox does not exist yet.</exception>
    public async Task<ulong?> FindAsync(IChannelStore store, int partition, CancellationToken cancellationToken)
    {
        Task<ulong?[]> starts;
        lock (_gate)
        {
            // Resolved once for all partitions, before any of them has progress.
            if (_starts is null or { IsFaulted: true })
            {
                _starts = ResolveAsync(store);
            }

            starts = _starts;
        }

        return (await starts.WaitAsync(cancellationToken).ConfigureAwait(false)).ElementAtOrDefault(partition);
    }

    private async Task<ulong?[]> ResolveAsync(IChannelStore store)
    {
        var skips = node.Options.Backends.Iggy.SkipEarlierBroadcasts;
        var inbox = await store.DescribeAsync(DurableChannels.Inbox(node.Self), ExactEnds.None, CancellationToken.None).ConfigureAwait(false);
        var broadcast = await store.DescribeAsync(DurableChannels.Broadcast, skips ? ExactEnds.All : ExactEnds.None, CancellationToken.None).ConfigureAwait(false);
        if (inbox is null || broadcast is null)
        {
            return skips ? throw new StoreException(StoreFault.NoChannel, "The channels of this node do not exist yet.") : [];
        }

        var firstStart = IggyTime.ToInstant(inbox.Summary.CreatedAt);
        var skipped = new ulong[broadcast.Partitions.Count];
        if (skips)
        {
            var start = new ChannelStart { Reader = DurableChannels.ReaderOf(node.Self), Instant = firstStart - InboxExists() };
            skipped = await start.ResolveAsync(store, DurableChannels.Broadcast, broadcast.Partitions, CancellationToken.None).ConfigureAwait(false);
        }

        // Only a node that is older than the retention can have missed what has expired.
        var mayHaveMissed = time.GetUtcNow() - firstStart > broadcast.Summary.Limit;
        return [.. skipped.Zip(broadcast.Partitions, StartOf)];

        ulong? StartOf(ulong first, PartitionSummary partition) => first switch
        {
            _ when mayHaveMissed && first <= partition.CountedFirst => 0,
            0 => null,
            _ => first,
        };
    }
}

using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>Finds and deletes the offsets that nodes have stored for single topics. They never expire, and a partition of Iggy holds only 4,096. For one caller at a time.</summary>
/// <remarks>Not every store lists them. A topic has its own offset only if it is ahead of the common one, so its name is in a later message, or is registered.</remarks>
internal sealed class BroadcastOffsets(IChannelStore store)
{
    private const int BatchMessages = 256;

    /// <summary>The topics in each partition from an offset to the end, so that the messages are read once for all nodes.</summary>
    private readonly Dictionary<(string Channel, uint Partition), (ulong From, HashSet<string> Topics)> _scanned = [];

    /// <summary>Deletes the offsets of a node in all partitions of the broadcast channel.</summary>
    /// <exception cref="StoreException">The store failed. Another call continues.</exception>
    public async Task DeleteAsync(MemberId node, CancellationToken cancellationToken)
    {
        var partitions = (await store.DescribeAsync(DurableChannels.Broadcast, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Partitions.Count ?? 0;

        // Up to version 0.5, a topic has offsets also in the partitions without its messages.
        var readers = new HashSet<string>(StringComparer.Ordinal);
        for (var partition = 0u; partition < partitions; partition++)
        {
            readers.UnionWith(await FindAsync(DurableChannels.Broadcast, partition, node, cancellationToken).ConfigureAwait(false));
        }

        foreach (var reader in readers)
        {
            for (var partition = 0u; partition < partitions; partition++)
            {
                await store.StoreProgressAsync(DurableChannels.Broadcast, partition, reader, done: 0, cancellationToken).ConfigureAwait(false);
            }
        }

        // The common offset is deleted last, because the search for topics starts at it.
        await store.RemoveReaderAsync(DurableChannels.Broadcast, DurableChannels.ReaderOf(node), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the names under which a node may have stored the progress of single topics in a partition.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<string[]> FindAsync(string channel, uint partition, MemberId node, CancellationToken cancellationToken)
    {
        var from = await store.LoadProgressAsync(channel, partition, DurableChannels.ReaderOf(node), cancellationToken).ConfigureAwait(false) ?? 0;
        if (!_scanned.TryGetValue((channel, partition), out var scanned))
        {
            scanned = (ulong.MaxValue, [MeshSubscription.AllTopics, ""]); // the names of subscriptions to several topics
        }

        await ScanAsync(channel, partition, from, scanned.From, scanned.Topics, cancellationToken).ConfigureAwait(false);
        _scanned[(channel, partition)] = (Math.Min(from, scanned.From), scanned.Topics);
        return [.. scanned.Topics.SelectMany(topic => DurableChannels.TopicReaders(node, topic))];
    }

    private async Task ScanAsync(string channel, uint partition, ulong next, ulong end, HashSet<string> topics, CancellationToken cancellationToken)
    {
        try
        {
            while (next < end && topics.Count < PartitionPositions.TopicsMax)
            {
                using var found = await store.FindAsync(channel, partition, Seek.Offset(next), BatchMessages, cancellationToken).ConfigureAwait(false);
                end = found.Count == 0 ? next : Math.Min(end, found.CurrentOffset + 1);
                foreach (var message in found)
                {
                    next = message.Offset + 1;
                    if (DurableCodec.TryRead(message.UserHeaders, out var header, out _))
                    {
                        topics.Add(header.Topic);
                    }
                }
            }
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            // A damaged broadcast must not keep every inbox from being removed.
        }
    }
}

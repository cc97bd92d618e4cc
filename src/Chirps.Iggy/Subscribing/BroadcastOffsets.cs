using Chirps.Engine.Membership;
using Chirps.Iggy.Channels;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Deletes the offsets that a node has stored in the broadcast channel. They never expire, and a partition of Iggy holds only 4,096.</summary>
internal static class BroadcastOffsets
{
    /// <summary>The maximum number of messages in a partition that are read to find the topics with offsets of their own.</summary>
    private const int ScannedMax = 10_000;

    private const int BatchMessages = 100;

    /// <summary>Deletes the offsets of a node in all partitions.</summary>
    /// <exception cref="StoreException">The store failed. Another call continues.</exception>
    public static async Task DeleteAsync(IChannelStore store, MemberId node, CancellationToken cancellationToken)
    {
        var channel = await store.DescribeAsync(DurableChannels.Broadcast, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        foreach (var partition in channel?.Partitions ?? [])
        {
            var topics = await FindTopicsAsync(store, DurableChannels.Broadcast, partition.Id, node, cancellationToken).ConfigureAwait(false);
            foreach (var reader in topics.SelectMany(topic => DurableChannels.TopicReaders(node, topic)))
            {
                await store.StoreProgressAsync(DurableChannels.Broadcast, partition.Id, reader, done: 0, cancellationToken).ConfigureAwait(false);
            }
        }

        // The common offset is deleted last, because the search for topics starts at it.
        await store.RemoveReaderAsync(DurableChannels.Broadcast, DurableChannels.ReaderOf(node), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Servers do not list offsets. A topic has its own only if it is ahead of the common one, so its messages follow that offset.</summary>
    public static async Task<HashSet<string>> FindTopicsAsync(IChannelStore store, string channel, uint partition, MemberId node, CancellationToken cancellationToken)
    {
        var topics = new HashSet<string>(StringComparer.Ordinal) { MeshSubscription.AllTopics, "" }; // the names of subscriptions to several topics
        var next = await store.LoadProgressAsync(channel, partition, DurableChannels.ReaderOf(node), cancellationToken).ConfigureAwait(false) ?? 0;
        try
        {
            for (var scanned = 0; scanned < ScannedMax;)
            {
                using var polled = await store.FindAsync(channel, partition, Seek.Offset(next), BatchMessages, cancellationToken).ConfigureAwait(false);
                if (polled.Count == 0)
                {
                    break;
                }

                scanned += polled.Count;
                foreach (var message in polled)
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

        return topics;
    }
}

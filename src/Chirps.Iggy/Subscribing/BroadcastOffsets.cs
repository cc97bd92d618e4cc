using Chirps.Engine.Membership;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Deletes the offsets that a node has stored in the broadcast channel. They never expire, and a partition of Iggy holds only <see cref="ServerLimits.Limit"/>.</summary>
internal static class BroadcastOffsets
{
    /// <summary>The maximum number of messages in a partition that are read to find the topics with offsets of their own.</summary>
    private const int ScannedMax = 10_000;

    private const int BatchMessages = 100;

    /// <summary>Deletes the offsets of a node in all partitions.</summary>
    /// <exception cref="IggyException">The server cannot be reached or refused a request. Another call continues.</exception>
    public static async Task DeleteAsync(IggyClient client, string stream, MemberId node, CancellationToken cancellationToken)
    {
        var channel = await client.GetTopicAsync(stream, DurableChannels.Broadcast, cancellationToken).ConfigureAwait(false);
        foreach (var partition in channel?.Partitions ?? [])
        {
            var topics = await FindTopicsAsync(client, stream, DurableChannels.Broadcast, partition.Id, node, cancellationToken).ConfigureAwait(false);
            foreach (var consumer in topics.SelectMany(topic => DurableChannels.TopicReaders(node, topic)))
            {
                await new ProgressStore(client, stream, DurableChannels.Broadcast).StoreAsync(consumer, partition.Id, done: 0, cancellationToken).ConfigureAwait(false);
            }
        }

        // The common offset is deleted last, because the search for topics starts at it.
        var records = await ReaderRecords.LoadAsync(client, stream, DurableChannels.Broadcast, cancellationToken).ConfigureAwait(false);
        await records.RemoveAsync(DurableChannels.Reader(node).Id.Name!, channel?.Partitions.Count ?? 0, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Servers do not list offsets. A topic has its own only if it is ahead of the common one, so its messages follow that offset.</summary>
    public static async Task<HashSet<string>> FindTopicsAsync(IggyClient client, string stream, string channel, uint partition, MemberId node, CancellationToken cancellationToken)
    {
        var reader = DurableChannels.Reader(node);
        var topics = new HashSet<string>(StringComparer.Ordinal) { MeshSubscription.AllTopics, "" }; // the names of subscriptions to several topics
        var next = await new ProgressStore(client, stream, channel).LoadAsync(reader, partition, cancellationToken).ConfigureAwait(false) ?? 0;
        try
        {
            for (var scanned = 0; scanned < ScannedMax;)
            {
                using var polled = await client.PollConfirmedAsync(reader, stream, channel, partition, PollingStrategy.FromOffset(next), BatchMessages, cancellationToken).ConfigureAwait(false);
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
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // A damaged broadcast must not keep every inbox from being removed.
        }

        return topics;
    }
}

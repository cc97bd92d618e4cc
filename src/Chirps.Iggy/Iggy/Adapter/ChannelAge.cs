using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Adapter;

/// <summary>Compares the messages of a channel with its retention.</summary>
internal sealed class ChannelAge(IChannelStore store, TopicDetails topic, DateTimeOffset now)
{
    /// <summary>Releasing an offset takes two minutes, and the server's cleaner another one.</summary>
    private static readonly TimeSpan _deletionTime = TimeSpan.FromMinutes(5);

    /// <summary>The partitions with a closed segment. Iggy never deletes the open one.</summary>
    public IEnumerable<PartitionInfo> WithClosedSegments => topic.Partitions.Where(static partition => partition.Segments > 1);

    /// <returns><see langword="null"/> if there is no limit, or only that of the server.</returns>
    public static TimeSpan? RetentionOf(ulong expiryMicroseconds)
        => expiryMicroseconds is 0 or >= long.MaxValue / TimeSpan.TicksPerMicrosecond ? null : TimeSpan.FromMicroseconds((long)expiryMicroseconds);

    /// <summary>Returns when the first message from an offset on was stored, if it has expired.</summary>
    public async Task<DateTimeOffset?> FindExpiredAsync(PartitionInfo partition, ulong from, CancellationToken cancellationToken)
    {
        var storedAt = await StoredAtAsync(partition, from, cancellationToken).ConfigureAwait(false);
        return Overdue(storedAt) >= TimeSpan.Zero ? storedAt : null;
    }

    /// <summary>Whether the server should have deleted a segment by now.</summary>
    public async Task<bool> KeepsExpiredAsync(CancellationToken cancellationToken)
    {
        foreach (var partition in WithClosedSegments.Where(static partition => partition.Messages > 0))
        {
            // Servers do not tell where a segment ends. The estimate assumes that the open one is empty, so it is rather too late.
            var end = ChannelStart.EndOf(partition);
            var lastOfOldest = end - Math.Min(end, partition.Messages) + ((partition.Messages - 1) / (partition.Segments - 1));
            if (Overdue(await StoredAtAsync(partition, lastOfOldest, cancellationToken).ConfigureAwait(false)) >= _deletionTime)
            {
                return true;
            }
        }

        return false;
    }

    private TimeSpan? Overdue(DateTimeOffset? storedAt) => now - storedAt - RetentionOf(topic.Topic.Settings.ExpiryMicroseconds);

    private async Task<DateTimeOffset?> StoredAtAsync(PartitionInfo partition, ulong from, CancellationToken cancellationToken)
    {
        try
        {
            return (await store.FindOneAsync(topic.Topic.Name, partition.Id, from == 0 ? Seek.Oldest : Seek.Offset(from), cancellationToken).ConfigureAwait(false))?.StoredAt;
        }
        catch (StoreException)
        {
            // Readers report a partition that cannot be read. It must not hide the counts of its channel, nor hold up the other partitions.
            return null;
        }
    }
}

using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>Compares the messages of a channel with its retention.</summary>
internal sealed class ChannelAge(IggyClient client, string stream, TopicDetails topic, DateTimeOffset now)
{
    /// <summary>Releasing an offset takes two minutes, and the server's cleaner another one.</summary>
    private static readonly TimeSpan _deletionTime = TimeSpan.FromMinutes(5);

    /// <summary>The partitions with a closed segment. Iggy never deletes the open one.</summary>
    public IEnumerable<PartitionInfo> WithClosedSegments => topic.Partitions.Where(static partition => partition.Segments > 1);

    /// <returns><see langword="null"/> if there is no limit, or only that of the server.</returns>
    public static TimeSpan? RetentionOf(ulong expiryMicroseconds)
        => expiryMicroseconds is 0 or >= long.MaxValue / TimeSpan.TicksPerMicrosecond ? null : TimeSpan.FromMicroseconds((long)expiryMicroseconds);

    /// <summary>Returns when the oldest message was stored; <see langword="null"/> if none can be read.</summary>
    public async Task<DateTimeOffset?> OldestAsync(CancellationToken cancellationToken)
    {
        var times = new List<DateTimeOffset?>();
        foreach (var partition in topic.Partitions.Where(static partition => partition.Messages > 0))
        {
            times.Add(await StoredAtAsync(partition, 0, cancellationToken).ConfigureAwait(false));
        }

        return times.Min();
    }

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
            var strategy = from == 0 ? PollingStrategy.First : PollingStrategy.FromOffset(from);
            return (await ChannelStart.FindAsync(client, stream, topic.Topic.Name, partition.Id, strategy, cancellationToken).ConfigureAwait(false))?.StoredAt;
        }
        catch (IggyException)
        {
            // Readers report a partition that cannot be read. It must not hide the counts of its channel, nor hold up the other partitions.
            return null;
        }
    }
}

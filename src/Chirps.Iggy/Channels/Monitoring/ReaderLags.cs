using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Channels.Monitoring;

/// <summary>Measures how far the named readers and groups of all channels are behind, and compares that with the previous measurement.</summary>
internal sealed class ReaderLags(MeshChannels channels, INodeContext node, TimeProvider time)
{
    /// <summary>The maximum number of readers in the metric. Those with the smallest lag are added up, so that abandoned readers cannot hide one that has just got stuck.</summary>
    private const int ReadersMax = 500;

    private Dictionary<string, (ChannelSummary Channel, IReadOnlyList<ConsumerLag> Readers)> _measured = [];

    /// <summary>Measures once.</summary>
    /// <param name="all">The channels of the store.</param>
    /// <param name="isComplete">Whether to measure also the unchanged channels whose readers had no lag.</param>
    /// <param name="stopping">Stops measuring.</param>
    public async Task<ReaderLag[]> MeasureAsync(IReadOnlyList<ChannelSummary> all, bool isComplete, CancellationToken stopping)
    {
        var measured = new Dictionary<string, (ChannelSummary Channel, IReadOnlyList<ConsumerLag> Readers)>(StringComparer.Ordinal);
        var lags = new List<ReaderLag>();
        foreach (var channel in all.Where(static channel => !DurableChannels.IsReserved(channel.Name)))
        {
            var before = _measured.GetValueOrDefault(channel.Name);
            var isSettled = !isComplete && (before.Channel?.Messages, before.Channel?.SizeBytes) == (channel.Messages, channel.SizeBytes)
                && before.Readers.All(static reader => reader.Lag == 0);
            try
            {
                var known = isComplete ? null : before.Readers;
                var readers = isSettled ? before.Readers : await MeasureAsync(channel.Name, known, stopping).ConfigureAwait(false);
                measured[channel.Name] = (channel, readers);
                lags.AddRange(readers.Select(reader => new ReaderLag([channel.Name, reader.Consumer], (long)reader.Lag, Stalled(reader, Find(reader, before.Readers)))
                {
                    Age = AgeOf(reader.OldestStoredAt),
                    Retention = channel.Limit,
                }));
            }
            catch (ChannelException exception) when (exception.Fault == ChannelFault.UnknownChannel)
            {
                // The channel was deleted in the meantime.
            }
        }

        _measured = measured;
        var sorted = lags.OrderByDescending(static one => one.Lag).ToArray();
        if (sorted.Length <= ReadersMax)
        {
            return sorted;
        }

        var others = sorted[ReadersMax..];
        var sum = new ReaderLag(["*", "*"], others.Sum(static one => one.Lag), others.Sum(static one => one.Stalled)) { Age = others.Max(static one => one.Age) };
        return [.. sorted[..ReadersMax], sum];
    }

    /// <summary>The store's clock can be ahead of this node's.</summary>
    public TimeSpan AgeOf(DateTimeOffset? storedAt) => time.GetUtcNow() - storedAt is { Ticks: > 0 } age ? age : TimeSpan.Zero;

    private static ConsumerLag? Find(ConsumerLag reader, IReadOnlyList<ConsumerLag>? readers)
        => readers?.FirstOrDefault(one => one.Consumer == reader.Consumer && one.IsGroup == reader.IsGroup);

    /// <summary>Returns the lag in the partitions that were already behind at the last measurement, and have the same progress.</summary>
    private static long Stalled(ConsumerLag reader, ConsumerLag? earlier) => reader.Partitions.Zip(earlier?.Partitions ?? [])
        .Where(static pair => pair.Second.Lag > 0 && pair.First.StoredOffset == pair.Second.StoredOffset)
        .Sum(static pair => (long)pair.First.Lag);

    private static IEnumerable<(int Partition, ulong Offset)> OldestOffsets(ConsumerLag reader)
        => reader.Partitions.Where(static one => one.Lag > 0).Select(static one => (one.Partition, one.NextOffset - one.Lag));

    /// <summary>Reads the oldest messages of a reader only if they are others than before. Messages for a silo that is gone are not owed.</summary>
    private async Task<IReadOnlyList<ConsumerLag>> MeasureAsync(string channel, IReadOnlyList<ConsumerLag>? before, CancellationToken stopping)
    {
        var formerSilos = node.Membership.Members.Where(static member => !member.IsPresent).Select(static member => DurableChannels.ReaderOfSilo(member.Id)).ToHashSet();
        var readers = new List<ConsumerLag>();
        foreach (var reader in await channels.CountLagAsync(channel, consumers: null, stopping).ConfigureAwait(false))
        {
            if (formerSilos.Contains(reader.Consumer))
            {
                readers.Add(reader);
            }
            else if (Find(reader, before) is { OldestStoredAt: { } known } earlier && OldestOffsets(earlier).SequenceEqual(OldestOffsets(reader)))
            {
                readers.Add(reader with { OldestStoredAt = known });
            }
            else
            {
                readers.Add(await channels.WithOldestAsync(channel, reader, stopping).ConfigureAwait(false));
            }
        }

        return readers;
    }
}

/// <summary>The lag of a reader, and its part in partitions whose progress stands still. The labels are the channel and the reader.</summary>
internal sealed record ReaderLag(string[] Labels, long Lag, long Stalled)
{
    /// <summary>The age of its oldest message; zero if none is owed.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>The retention of the channel; <see langword="null"/> without a limit.</summary>
    public TimeSpan? Retention { get; init; }
}

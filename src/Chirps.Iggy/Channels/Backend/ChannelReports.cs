using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <summary>Describes a channel and its readers for operators. All methods throw <see cref="StoreException"/> if the store fails.</summary>
internal sealed class ChannelReports(IChannelStore store, ChannelState channel)
{
    private PartitionReport[]? _partitions;

    private string Name => channel.Summary.Name;

    /// <summary>Returns the counts of the channel, and what the age of its messages shows.</summary>
    public async Task<ChannelReport> DescribeAsync(DateTimeOffset now, bool withOldest, CancellationToken cancellationToken)
        => new(Name, channel.Summary.Messages, channel.Summary.SizeBytes, await PartitionsAsync(cancellationToken).ConfigureAwait(false))
        {
            Retention = channel.Summary.Limit,
            OldestStoredAt = withOldest ? await OldestTimeAsync(cancellationToken).ConfigureAwait(false) : null,
            KeepsExpired = channel.Summary.Limit is not null && await store.KeepsExpiredAsync(Name, now, cancellationToken).ConfigureAwait(false),
        };

    /// <summary>Returns the lag of readers, with or without progress.</summary>
    public async Task<IReadOnlyList<ConsumerLag>> LagAsync(IReadOnlyList<string> readers, CancellationToken cancellationToken)
    {
        var partitions = await PartitionsAsync(cancellationToken).ConfigureAwait(false);
        var progress = readers.Count == 0 ? [] : await store.ListProgressAsync(Name, partitions.Length, readers, cancellationToken).ConfigureAwait(false);
        return [.. readers.Zip(progress, (reader, done) => LagOf(reader, [.. partitions.Zip(done, LagOf)]))];
    }

    /// <summary>Returns the lag for names as operators know them. A name without progress may be that of a group.</summary>
    public async Task<IReadOnlyList<ConsumerLag>> LagOfNamedAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        var lags = await LagAsync(names, cancellationToken).ConfigureAwait(false);
        var recorded = lags.All(HasProgress) ? [] : await LagOfAllAsync([], [], cancellationToken).ConfigureAwait(false);
        return [.. lags.Select(lag => recorded.FirstOrDefault(one => one.IsGroup && one.Consumer == lag.Consumer && !HasProgress(lag), lag))];
    }

    /// <summary>Returns the lag of the members' readers that have progress or own this inbox, and of all recorded readers and groups.</summary>
    /// <param name="members">All members.</param>
    /// <param name="gone">Those that have died or left.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<IReadOnlyList<ConsumerLag>> LagOfAllAsync(IEnumerable<MemberId> members, IEnumerable<MemberId> gone, CancellationToken cancellationToken)
    {
        string[] ofMembers = [.. members.SelectMany(static member => new[] { DurableChannels.ReaderOf(member), DurableChannels.ReaderOfSilo(member) })];
        var records = (await store.ListReadersAsync(Name, cancellationToken).ConfigureAwait(false)).Where(static record => record.Kind != ReaderKind.Unlisted).ToArray();
        var all = await LagAsync([.. ofMembers, .. records.Select(static record => record.ProgressName)], cancellationToken).ConfigureAwait(false);
        var ofInbox = DurableChannels.NodeOf(Name) is { } owner ? DurableChannels.ReaderOf(owner) : null;
        var lags = all.Take(ofMembers.Length).Where(lag => HasProgress(lag) || (lag.Consumer == ofInbox && lag.Lag > 0)).ToList();
        foreach (var (record, own) in records.Zip(all.Skip(ofMembers.Length)))
        {
            var isGroup = record.Kind == ReaderKind.Group;
            var lag = isGroup && !HasProgress(own) ? (await LagAsync([DurableChannels.ForeignGroupPrefix + record.Name], cancellationToken).ConfigureAwait(false))[0] : own;
            lags.Add(lag with { Consumer = record.Name, IsGroup = isGroup });
        }

        var formerSilos = gone.Select(DurableChannels.ReaderOfSilo).ToHashSet();
        var liveSilos = lags.FindAll(lag => lag.Consumer.StartsWith(DurableChannels.SiloPrefix, StringComparison.Ordinal) && !formerSilos.Contains(lag.Consumer));
        var groups = lags.Where(static lag => lag.IsGroup).ToLookup(static group => group.Consumer);
        return lags.FindAll(lag => lag.IsGroup || !IsContinued(lag, formerSilos.Contains(lag.Consumer) ? liveSilos : groups[lag.Consumer]));
    }

    /// <summary>A silo continues the reader of a former one, and a group the reader with its name. The progress that stays behind is no lag.</summary>
    private static bool IsContinued(ConsumerLag reader, IEnumerable<ConsumerLag> successors)
        => successors.Any(successor => HasProgress(successor) && successor.Partitions.Zip(reader.Partitions).All(static pair => pair.First.Lag <= pair.Second.Lag));

    private static bool HasProgress(ConsumerLag lag) => lag.Partitions.Any(static partition => partition.StoredOffset is not null);

    private static ConsumerLag LagOf(string reader, PartitionLag[] partitions) => new(reader, false, partitions.Aggregate(0ul, static (sum, partition) => sum + partition.Lag), partitions);

    private static PartitionLag LagOf(PartitionReport partition, ulong? done)
    {
        // Messages removed by retention do not count as lag. Progress can be after the end of a partition that was emptied.
        var from = Math.Clamp(done ?? 0, partition.FirstOffset, partition.NextOffset);
        return new PartitionLag(partition.Partition, done - 1, partition.NextOffset, partition.NextOffset - from);
    }

    private async Task<PartitionReport[]> PartitionsAsync(CancellationToken cancellationToken)
    {
        if (_partitions is { } known)
        {
            return known;
        }

        var reports = new List<PartitionReport>(channel.Partitions.Count);
        foreach (var partition in channel.Partitions)
        {
            // Ask the store only if the first offset does not follow from the counts.
            var isCounted = partition.Messages == 0 || partition.Messages == partition.End;
            var first = isCounted ? partition.CountedFirst : await store.OldestAsync(Name, partition, cancellationToken).ConfigureAwait(false);
            reports.Add(new PartitionReport((int)partition.Id, first, partition.End, partition.Messages, partition.SizeBytes));
        }

        return _partitions = [.. reports];
    }

    /// <returns><see langword="null"/> if no message can be read.</returns>
    private async Task<DateTimeOffset?> OldestTimeAsync(CancellationToken cancellationToken)
    {
        var times = new List<DateTimeOffset?>();
        foreach (var partition in channel.Partitions.Where(static partition => partition.Messages > 0))
        {
            try
            {
                times.Add((await store.FindOneAsync(Name, partition.Id, Seek.Oldest, cancellationToken).ConfigureAwait(false))?.StoredAt);
            }
            catch (StoreException)
            {
                // Readers report a partition that cannot be read. It must not hide the counts of its channel.
            }
        }

        return times.Min();
    }
}

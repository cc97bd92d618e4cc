using Chirps.Channels.Stores;

namespace Chirps.Channels.Reading;

/// <summary>A <see cref="PartitionPlace"/> for each partition of a channel. Do not modify the arrays.</summary>
internal sealed class ChannelPlace(ulong[] positions, ulong[]? times)
{
    public static ChannelPlace Start { get; } = new([], null);

    public ulong[] Positions => positions;

    public ulong[]? Times => times;

    /// <summary>The start of the partition, if it is not included.</summary>
    public PartitionPlace this[int partition] => new(positions.ElementAtOrDefault(partition), times?.ElementAtOrDefault(partition) ?? 0);

    /// <summary>Converts the stored progress of a reader.</summary>
    public static ChannelPlace Of(ulong?[] progress) => new(Array.ConvertAll(progress, static next => next ?? 0), null);

    /// <summary>Returns what two readers have both passed.</summary>
    public static ChannelPlace Least(ChannelPlace left, ChannelPlace right)
    {
        PartitionPlace[] least = [.. Enumerable.Range(0, Math.Min(left.Positions.Length, right.Positions.Length)).Select(partition => Earlier(left[partition], right[partition]))];
        return new([.. least.Select(static place => place.Next)], [.. least.Select(static place => place.Time)]);
    }

    /// <summary>Returns the place behind all messages of a channel; <see langword="null"/> if it does not exist.</summary>
    public static async Task<ChannelPlace?> FindEndAsync(IChannelStore store, string channel)
    {
        if (await store.DescribeAsync(channel, ExactEnds.All, CancellationToken.None).ConfigureAwait(false) is not { } state)
        {
            return null;
        }

        return new(state.Ends(), await Task.WhenAll(state.Partitions.Select(TimeAsync)).ConfigureAwait(false));

        async Task<ulong> TimeAsync(PartitionSummary partition) => partition.End switch
        {
            0 => 0,
            var end when end <= partition.CountedFirst => PartitionPlace.Expired,
            var end => (await store.MarkAtAsync(channel, partition.Id, end - 1, CancellationToken.None).ConfigureAwait(false))?.StoredAt ?? 0,
        };
    }

    /// <summary>Whether another place is further in any partition.</summary>
    public bool IsBehind(ChannelPlace other) => other.Positions.Index().Any(next => this[next.Index].Next < next.Item);

    /// <summary>Stores this place for a reader that is found by its record. The record comes last, or a crash in between would lead the reader to offset 0.</summary>
    public async Task RecordAsync(IChannelStore store, string channel, string reader)
    {
        await StoreAsync(store, channel, reader, Start).ConfigureAwait(false);
        await store.TryRegisterAsync(channel, ReaderKind.Unlisted, reader, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Stores the partitions in which a reader has moved.</summary>
    public Task StoreAsync(IChannelStore store, string channel, string reader, ChannelPlace before)
    {
        var moved = Enumerable.Range(0, positions.Length).Where(partition => positions[partition] != before[partition].Next);
        return Task.WhenAll(moved.Select(partition => this[partition].StoreAsync(store, channel, (uint)partition, reader, CancellationToken.None)));
    }

    private static PartitionPlace Earlier(PartitionPlace left, PartitionPlace right)
    {
        var (lower, higher) = (left.Next, left.Time).CompareTo((right.Next, right.Time)) <= 0 ? (left, right) : (right, left);

        // An older message at a higher offset is from before the offsets started again, so that reader has none of the new ones. A step of the clock looks the same.
        return higher.Time > 0 && higher.Time < lower.Time ? lower with { Time = higher.Time } : lower;
    }
}

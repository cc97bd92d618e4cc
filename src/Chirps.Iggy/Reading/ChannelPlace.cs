namespace Chirps.Iggy.Channels;

/// <summary>A <see cref="PartitionPlace"/> for each partition of a channel. Do not modify the arrays.</summary>
internal sealed class ChannelPlace(ulong[] positions, ulong[]? times)
{
    public ulong[] Positions => positions;

    /// <summary>The start of the partition, if it is not included.</summary>
    public PartitionPlace this[int partition] => new(positions.ElementAtOrDefault(partition), times?.ElementAtOrDefault(partition) ?? 0);

    /// <summary>Returns what two readers have both passed.</summary>
    public static ChannelPlace Least(ChannelPlace left, ChannelPlace right)
    {
        PartitionPlace[] least = [.. Enumerable.Range(0, Math.Min(left.Positions.Length, right.Positions.Length)).Select(partition => Earlier(left[partition], right[partition]))];
        return new([.. least.Select(static place => place.Next)], [.. least.Select(static place => place.Time)]);
    }

    private static PartitionPlace Earlier(PartitionPlace left, PartitionPlace right)
    {
        var (lower, higher) = (left.Next, left.Time).CompareTo((right.Next, right.Time)) <= 0 ? (left, right) : (right, left);

        // An older message at a higher offset is from before the offsets started again, so that reader has none of the new ones. A step of the clock looks the same.
        return higher.Time > 0 && higher.Time < lower.Time ? lower with { Time = higher.Time } : lower;
    }
}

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

    /// <summary>Whether another place is further in any partition.</summary>
    public bool IsBehind(ChannelPlace other) => other.Positions.Index().Any(next => this[next.Index].Next < next.Item);

    /// <summary>Stores this place for a reader that is found by its record. The record comes last, or a crash in between would lead the reader to offset 0.</summary>
    public async Task RecordAsync(IChannelStore store, string channel, string reader)
    {
        var begun = Enumerable.Range(0, positions.Length).Where(partition => positions[partition] > 0);
        await Task.WhenAll(begun.Select(partition => this[partition].StoreAsync(store, channel, (uint)partition, reader, CancellationToken.None))).ConfigureAwait(false);
        await store.TryRegisterAsync(channel, ReaderKind.Unlisted, reader, CancellationToken.None).ConfigureAwait(false);
    }

    private static PartitionPlace Earlier(PartitionPlace left, PartitionPlace right)
    {
        var (lower, higher) = (left.Next, left.Time).CompareTo((right.Next, right.Time)) <= 0 ? (left, right) : (right, left);

        // An older message at a higher offset is from before the offsets started again, so that reader has none of the new ones. A step of the clock looks the same.
        return higher.Time > 0 && higher.Time < lower.Time ? lower with { Time = higher.Time } : lower;
    }
}

namespace Chirps.Channels.Stores;

/// <summary>A channel in a list.</summary>
/// <param name="Name">Its name.</param>
/// <param name="CreatedAt">When it was created, in microseconds since 1970.</param>
/// <param name="Partitions">The number of its partitions.</param>
/// <param name="Messages">The number of stored messages.</param>
/// <param name="SizeBytes">Their size in the store.</param>
/// <param name="Retention">How long it keeps messages, to the microsecond. Zero for the store's default, and <see cref="TimeSpan.MaxValue"/> for ever.</param>
internal sealed record ChannelSummary(string Name, ulong CreatedAt, int Partitions, ulong Messages, ulong SizeBytes, TimeSpan Retention)
{
    /// <summary>The retention; <see langword="null"/> if there is no limit, or only that of the store.</summary>
    public TimeSpan? Limit => Retention == TimeSpan.Zero || Retention == TimeSpan.MaxValue ? null : Retention;

    /// <summary>Whether the counts can come from a replica that lacks the newest messages. Only <see cref="ExactEnds"/> and reads show those.</summary>
    public bool MayBeBehind { get; init; }
}

/// <summary>A channel with its partitions.</summary>
internal sealed record ChannelState(ChannelSummary Summary, IReadOnlyList<PartitionSummary> Partitions)
{
    public ulong[] Ends() => [.. Partitions.Select(static partition => partition.End)];
}

/// <summary>A partition of a channel.</summary>
/// <param name="Id">Its number.</param>
/// <param name="End">The offset after the newest message, even if that was removed.</param>
/// <param name="Messages">The number of stored messages.</param>
/// <param name="SizeBytes">Their size in the store.</param>
internal sealed record PartitionSummary(uint Id, ulong End, ulong Messages, ulong SizeBytes)
{
    /// <summary>The oldest offset according to the counts.</summary>
    public ulong CountedFirst => End - Math.Min(End, Messages);

    /// <summary>The average size of a message. At least 1.</summary>
    public long MessageBytes => (long)(SizeBytes / Math.Max(1, Messages)) + 1;
}

/// <summary>The partitions whose ends must include every confirmed message. That can take a request for each.</summary>
internal readonly record struct ExactEnds(bool IsAny, uint? Only = null)
{
    public static ExactEnds None => new(false);

    public static ExactEnds All => new(true);

    /// <param name="partition">The only partition; <see langword="null"/> for all.</param>
    public static ExactEnds Of(uint? partition) => new(true, partition);
}

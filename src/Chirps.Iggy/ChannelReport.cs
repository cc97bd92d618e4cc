namespace Chirps.Iggy.Durable;

/// <summary>A channel as reported by the server.</summary>
/// <param name="Name">The name of the channel.</param>
/// <param name="Messages">The number of stored messages.</param>
/// <param name="SizeBytes">Their size at the server in bytes.</param>
/// <param name="Partitions">The partitions, by number.</param>
public sealed record ChannelReport(string Name, ulong Messages, ulong SizeBytes, IReadOnlyList<PartitionReport> Partitions)
{
    /// <summary>How long messages are kept at least; <see langword="null"/> if there is no limit, or only that of the server.</summary>
    public TimeSpan? Retention { get; init; }

    /// <summary>When the oldest message was stored; <see langword="null"/> if there is none, and in a list of channels.</summary>
    public DateTimeOffset? OldestStoredAt { get; init; }

    /// <summary>Whether the server keeps a segment that expired minutes ago, usually because of the stored offset of another program. An estimate.</summary>
    public bool KeepsExpired { get; init; }
}

/// <summary>A partition of a channel.</summary>
/// <param name="Partition">The number of the partition, starting at 0.</param>
/// <param name="FirstOffset">The offset of the oldest stored message; <paramref name="NextOffset"/> if there is none.</param>
/// <param name="NextOffset">The offset of the next message.</param>
/// <param name="Messages">The number of stored messages.</param>
/// <param name="SizeBytes">Their size at the server in bytes.</param>
public sealed record PartitionReport(int Partition, ulong FirstOffset, ulong NextOffset, ulong Messages, ulong SizeBytes);

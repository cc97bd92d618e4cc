namespace Chirps.Iggy.Durable;

/// <summary>The progress of a consumer in a channel.</summary>
/// <param name="Consumer">The name of the consumer.</param>
/// <param name="IsGroup">Whether it is a consumer group.</param>
/// <param name="Lag">The number of unprocessed messages in all partitions.</param>
/// <param name="Partitions">The progress in each partition.</param>
public sealed record ConsumerLag(string Consumer, bool IsGroup, ulong Lag, IReadOnlyList<PartitionLag> Partitions)
{
    /// <summary>Whether it is a paused group.</summary>
    public bool IsPaused { get; init; }

    /// <summary>When its oldest unprocessed message was stored, by the server's clock; <see langword="null"/> if there is none.</summary>
    public DateTimeOffset? OldestStoredAt { get; init; }
}

/// <summary>The progress of a consumer in a partition.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="StoredOffset">The last offset that the consumer has stored as processed; <see langword="null"/> if there is none.</param>
/// <param name="NextOffset">The offset of the next message in the partition.</param>
/// <param name="Lag">The number of stored messages between the two.</param>
public sealed record PartitionLag(int Partition, ulong? StoredOffset, ulong NextOffset, ulong Lag)
{
    /// <summary>The node that owns the partition for a group; <see langword="null"/> if none does.</summary>
    public string? Owner { get; init; }

    /// <summary>Whether <see cref="Running"/> is unknown, because the owner has crashed, cannot be reached, or has an older version.</summary>
    public bool IsOwnerSilent { get; init; }

    /// <summary>The message whose handler has run for the longest time; <see langword="null"/> if none runs.</summary>
    public RunningMessage? Running { get; init; }
}

/// <summary>A message whose handler is running.</summary>
/// <param name="Offset">Its offset.</param>
/// <param name="Key">Its ordering key, if it has one.</param>
/// <param name="MessageId">Its id; <see langword="null"/> if another program has stored it.</param>
/// <param name="Duration">For how long this attempt has run.</param>
public sealed record RunningMessage(ulong Offset, string? Key, Guid? MessageId, TimeSpan Duration);

namespace Chirps.Channels.Groups;

/// <summary>An unprocessed message of a partition. Modified only with the lock of its partition held.</summary>
/// <param name="message">The message.</param>
/// <param name="key">The messages with the same key.</param>
internal sealed class WorkItem(ConsumedMessage message, KeyQueue key)
{
    public ConsumedMessage Message => message;

    public KeyQueue Key => key;

    /// <summary>The handler that its partition had when it was started, if it has its own.</summary>
    public IPartitionHandler? Handler { get; set; }

    /// <summary>When it was read.</summary>
    public long ReadAt { get; init; }

    /// <summary>The number of failed attempts.</summary>
    public int Attempts { get; set; }

    /// <summary>How many of the last attempts ended with their process.</summary>
    public int Crashes { get; set; }

    /// <summary>When the pause ends that the application has chosen, as for a rate limit. Unlike other pauses, it also applies to the next owner.</summary>
    public long? PausedUntil { get; set; }

    /// <summary>Whether the running attempt is recorded, so that the next owner counts it as a crash.</summary>
    public bool IsRecorded { get; set; }
}

/// <summary>The unprocessed messages of one key in a partition. Modified only by <see cref="PartitionWork"/>.</summary>
/// <param name="hash">The hash of the key. Keys with the same hash are treated as one.</param>
internal sealed class KeyQueue(ulong hash)
{
    public ulong Hash => hash;

    /// <summary>The messages in memory, in order. Only the first one can be handled.</summary>
    public Queue<WorkItem> Items { get; } = new(1);

    /// <summary>The size of <see cref="Items"/>.</summary>
    public long Bytes { get; set; }

    /// <summary>The part of the partition that was read has no message of the key from this offset on.</summary>
    public ulong End { get; set; }

    /// <summary>Whether it has declined a message of the batch that is being added.</summary>
    public bool HasDeclined { get; set; }

    /// <summary>The messages of the key from this offset on are not in memory, and are read again.</summary>
    public ulong? Unread { get; set; }

    /// <summary>Whether the first message waits for a retry or is slow. It is then the only one in memory.</summary>
    public bool IsBlocked { get; set; }

    /// <summary>When a message of the key first failed, if none has succeeded since.</summary>
    public long? FailingSince { get; set; }

    /// <summary>By how much outages have moved <see cref="FailingSince"/>.</summary>
    public long Extended { get; set; }

    /// <summary>When a message of the key last failed in this process, if none has succeeded since.</summary>
    public long? FailedAt { get; set; }

    /// <summary>What the previous owner has saved about the key.</summary>
    public KeyProgress? Saved { get; init; }

    /// <summary>Whether the partition has changed and no longer contains the messages. Their results are then ignored.</summary>
    public bool IsGone { get; set; }

    /// <summary>All earlier messages of the key are processed.</summary>
    public ulong First => Items.TryPeek(out var first) ? first.Message.Offset : Unread!.Value;
}

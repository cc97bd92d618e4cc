namespace Chirps.Channels.Groups.Core;

/// <summary>What the first unprocessed message of a key does.</summary>
internal enum KeyState
{
    /// <summary>It could start, but must be read first.</summary>
    Reading,

    /// <summary>It waits for a place.</summary>
    Queued,
    Running,

    /// <summary>It waits for its retry, or is deferred.</summary>
    Waiting,
}

/// <summary>The unprocessed messages of one key in a partition. Guarded by the lock of its consumer.</summary>
/// <param name="hash">The hash of the key. Keys with the same hash are treated as one.</param>
internal sealed class KeyQueue(ulong hash)
{
    public ulong Hash => hash;

    public KeyState State { get; set; }

    /// <summary>Its first messages, in order, as far as they are in memory. Each has the time when it was read.</summary>
    public Queue<(ConsumedMessage Message, long ReadAt)> Cached { get; } = new(1);

    /// <summary>The size of <see cref="Cached"/>.</summary>
    public long Bytes { get; set; }

    /// <summary>Its messages from this offset on are not in memory, and are read again.</summary>
    public ulong? Unread { get; set; }

    /// <summary>The part of the partition that was read has no message of the key from this offset on.</summary>
    public ulong End { get; set; }

    /// <summary>All earlier messages of the key are processed.</summary>
    public ulong First => Cached.TryPeek(out var first) ? first.Message.Offset : Unread!.Value;

    /// <summary>Its place among the keys that wait for a read.</summary>
    public long Ticket { get; set; }

    /// <summary>When its last attempt has started.</summary>
    public long StartedAt { get; set; }

    /// <summary>The number of failed attempts of the first message.</summary>
    public int Attempts { get; set; }

    /// <summary>How many of the last attempts ended with their process.</summary>
    public int Crashes { get; set; }

    /// <summary>Whether the running attempt is recorded, so that the next owner counts it as a crash.</summary>
    public bool IsRecorded { get; set; }

    /// <summary>When the pause ends that the application has chosen, as for a rate limit. Unlike other pauses, it also applies to the next owner.</summary>
    public long? PausedUntil { get; set; }

    /// <summary>When a message of the key first failed, if none has succeeded since. Its later messages share that time.</summary>
    public long? FailingSince { get; set; }

    /// <inheritdoc cref="Retries.Failure.Extended"/>
    public long Extended { get; set; }

    /// <summary>Whether the partition has changed and no longer contains the messages. Their results are then ignored.</summary>
    public bool IsGone { get; set; }

    /// <summary>Records that the process has survived an attempt.</summary>
    public void Acquit() => (Crashes, IsRecorded) = (0, false);

    /// <summary>Forgets the attempts, because another message is the first one now.</summary>
    public void ResetAttempts() => (Attempts, Crashes, IsRecorded, PausedUntil) = (0, 0, false, null);
}

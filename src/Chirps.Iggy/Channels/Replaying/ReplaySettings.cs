namespace Chirps.Iggy.Durable;

/// <summary>Selects the messages that a replay reads.</summary>
public sealed record ReplaySettings
{
    /// <summary>Where to start.</summary>
    /// <value>The oldest stored message.</value>
    public ReplayStart From { get; init; }

    /// <summary>Reads only this partition.</summary>
    /// <value><see langword="null"/>: all partitions.</value>
    public int? Partition { get; init; }

    /// <summary>The maximum number of messages to read.</summary>
    /// <value><see langword="null"/>: no limit.</value>
    public long? Limit { get; init; }

    /// <summary>Whether to wait for new messages. If not, the replay ends with the last message that was stored when it started.</summary>
    /// <value><see langword="false"/>.</value>
    public bool Follow { get; init; }

    /// <summary>Whether to return the copies of resent dead letters, which repeat an earlier message. A dead-letter channel always returns all its messages.</summary>
    /// <value><see langword="false"/>.</value>
    public bool IncludeResent { get; init; }

    /// <summary>The approximate size of messages to read ahead, in bytes.</summary>
    /// <value>4 MiB.</value>
    public long AheadBytes { get; init; } = 4 << 20;
}

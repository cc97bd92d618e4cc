namespace Chirps;

/// <summary>Selects the messages that a replay of a channel reads. By default, all stored messages.</summary>
public sealed record ReplayOptions
{
    /// <summary>Starts with the first message that was stored at or after this time, by the server's clock.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Reads only this partition.</summary>
    public int? Partition { get; init; }

    /// <summary>Starts at this offset. Requires <see cref="Partition"/> if the channel has several.</summary>
    public ulong? Offset { get; init; }

    /// <summary>Ends after this number of messages.</summary>
    public long? Limit { get; init; }

    /// <summary>Whether to wait for new messages. If not, the replay ends with the last message that was stored when it started.</summary>
    public bool Follow { get; init; }

    /// <summary>Whether to skip the stored messages. The replay then starts with the next new message, and follows.</summary>
    public bool NewOnly { get; init; }

    /// <summary>Whether to return the copies of resent dead letters, which repeat an earlier message.</summary>
    public bool IncludeResent { get; init; }
}

namespace Chirps.Consensus.Raft;

/// <summary>Timeouts and limits of a replica.</summary>
public sealed record RaftSettings
{
    /// <summary>The interval between the heartbeats of a leader.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The minimum time without a leader before an election starts. The actual time is random, up to twice as long.</summary>
    public TimeSpan Election { get; init; } = TimeSpan.FromMilliseconds(400);

    /// <summary>The time without progress after which a snapshot is offered again.</summary>
    public TimeSpan SnapshotRetry { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum size of the entries in one Append, in bytes.</summary>
    public int AppendBytes { get; init; } = 256 * 1024;

    /// <summary>The maximum number of unanswered Appends to one follower.</summary>
    public int InFlight { get; init; } = 64;

    /// <summary>The maximum size of uncommitted entries, in bytes. The leader rejects further commands.</summary>
    public int UncommittedBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>The maximum number of unconfirmed reads. The leader rejects further ones.</summary>
    public int Reads { get; init; } = 16384;
}

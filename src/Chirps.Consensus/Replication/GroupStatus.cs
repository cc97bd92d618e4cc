using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Replication;

/// <summary>A recent status of a replica, for display.</summary>
/// <param name="Group">The number of the group.</param>
/// <param name="Role">The role of the replica.</param>
/// <param name="Term">The term, which increases with each election.</param>
/// <param name="Leader">The leader; empty if unknown.</param>
/// <param name="Commit">The index of the last committed entry.</param>
/// <param name="Applied">The index of the last entry applied to the state.</param>
/// <param name="Last">The index of the last entry in the log.</param>
/// <param name="Snapshot">The index of the last entry in the stored snapshot.</param>
/// <param name="Keys">The number of items in the state.</param>
/// <param name="Voters">The voters, separated by commas.</param>
/// <param name="Restored">How often a snapshot from another replica has replaced the state.</param>
public sealed record GroupStatus(ulong Group, RaftRole Role, ulong Term, string Leader, ulong Commit, ulong Applied, ulong Last, ulong Snapshot, int Keys, string Voters, int Restored)
{
    /// <summary>Which member of the state threw at which entry, if this replica has stopped for that reason; <see langword="null"/> while it runs.</summary>
    public string? Failure { get; init; }
}

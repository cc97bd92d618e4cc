using Chirps.Consensus.Raft;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Voting;

/// <summary>The input of a <see cref="Step"/>: all that a node knows at one moment.</summary>
/// <param name="Now">The current instant.</param>
/// <param name="TimeOfDay">Ranks a new group.</param>
/// <param name="Chance">A random number, for the id of a new group.</param>
/// <param name="Mesh">The members, including this node and its disk.</param>
/// <param name="Notice">This process, and how far its stop has come.</param>
internal sealed record Situation(MeshInstant Now, DateTimeOffset TimeOfDay, ulong Chance, MeshSnapshot Mesh, LeaveRequest Notice)
{
    /// <summary>Whether something on this node uses the voters.</summary>
    public required bool IsWanted { get; init; }

    /// <inheritdoc cref="VoterDisk.Remembered" />
    public required GroupRecord? Remembered { get; init; }

    /// <inheritdoc cref="VoterDisk.IsRecovering" />
    public required bool IsRecovering { get; init; }

    /// <summary>Whether a replica was started, even if it has failed since.</summary>
    public required bool HasReplica { get; init; }

    /// <summary>The local replica; <see langword="null"/> if there is none, or it has failed.</summary>
    public required ReplicaReport? Replica { get; init; }

    /// <summary>Whether another process has the name of this node, and this one must yield.</summary>
    public required bool IsSuperseded { get; init; }

    /// <summary>Whether <see cref="Effect.Suspend"/> is in force.</summary>
    public required bool IsSuspended { get; init; }

    /// <summary>Whether this process may start a replica.</summary>
    public bool CanVote => !IsSuperseded && Mesh.Own.Fault == VoterFault.None;

    public bool IsStopping => Notice.Phase != StopPhase.None;

    /// <summary>The current voters, as far as this node knows.</summary>
    public IReadOnlyList<VoterId> Voters => Mesh.CurrentVoters(Replica?.Voters ?? [], Replica?.Committed.Commit);
}

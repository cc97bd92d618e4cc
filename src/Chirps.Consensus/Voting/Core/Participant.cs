using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>How far the graceful stop of a node has come. The numbers are part of the protocol.</summary>
internal enum StopPhase : byte
{
    /// <summary>The node is not stopping.</summary>
    None,

    /// <summary>The host is stopping, and may still need the voters.</summary>
    Draining,

    /// <summary>The node only waits until the voters can do without it.</summary>
    Drained,
}

/// <summary>A member of the mesh, with all that the decisions about voters need to know about it.</summary>
/// <param name="Node">The member.</param>
/// <param name="Status">Its status in the mesh.</param>
/// <param name="StatusFor">How long it has had that status.</param>
/// <param name="View">What its current process has published; <see langword="null"/> if it has no consensus service, or has not published yet.</param>
internal sealed record Participant(MemberId Node, MemberStatus Status, TimeSpan StatusFor, VoterView? View)
{
    /// <summary>Whether it has the service, but has not read its disk yet.</summary>
    public bool IsStarting { get; init; }

    /// <summary>Whether key-values of its current process have arrived. Until then, it is unknown whether it has the service.</summary>
    public bool HasKeyValues { get; init; } = true;

    /// <summary>Whether it has recently failed to start a replica when it was asked to.</summary>
    public bool HasRefusedToJoin { get; init; }

    /// <summary>Its zone; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Whether it is <see cref="Chirps.Node.Standing.Qualified"/>. A new node with a lasting disk is neither lasting nor temporary, like a node before 0.5.0.</summary>
    public bool IsLasting { get; init; }

    /// <summary>Whether it is <see cref="Chirps.Node.Standing.Starting"/>.</summary>
    public bool IsApplicationStarting { get; init; }

    /// <summary>Whether its disk is known to end with its container.</summary>
    public bool IsTemporary { get; init; }

    public bool IsDamaged => View is { Fault: VoterFault.Damaged };

    public StopPhase Stop { get; init; }

    /// <summary>How long it has been stopping.</summary>
    public TimeSpan StoppingFor { get; init; }

    public bool IsAlive => Status == MemberStatus.Alive;

    /// <summary>Whether it may be running with the service, even if it is slow or still starting.</summary>
    public bool MayRunService => Status is MemberStatus.Alive or MemberStatus.Suspect
        && (View is not null || IsStarting || (!HasKeyValues && StatusFor < FoundingPlan.ServiceTimeout));

    /// <summary>Whether it is alive, and its disk is known and not the voter's.</summary>
    public bool HasOtherDisk(VoterId voter) => IsAlive && View is not null && View.Self != voter;
}

using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Voting;

/// <summary>A change of this node's disk or replica.</summary>
internal abstract record Effect
{
    /// <summary>Stores a group or a claim as the one that this node knows.</summary>
    public sealed record Remember(GroupRecord Group) : Effect;

    /// <summary>Stores that the disk belongs to a new group, and starts a replica as its only voter.</summary>
    public sealed record Found(Origin Origin, bool IsCommanded) : Effect;

    /// <summary>Stores that the disk belongs to a group, and starts a replica that waits for the leader. Skips what is done already.</summary>
    public sealed record Join(Origin Origin) : Effect;

    /// <summary>Marks the disk as recovering, restarts the replica as the only voter of this group, raises fences and versions, and removes the mark.</summary>
    public sealed record Recover(Origin Origin) : Effect;

    /// <summary>Stops the replica, moves its files aside, and continues with an empty disk.</summary>
    /// <param name="IsSetBack">Whether the disk lacks confirmed entries. Otherwise, the mesh uses another group.</param>
    public sealed record Retire(bool IsSetBack) : Effect;

    /// <summary>Sets the learners of the leader, and proposes a change of the voters. Does not wait for the commit.</summary>
    /// <param name="Learners">The members that get the log besides the voters.</param>
    /// <param name="Stalled">The learners that are passed over from now on, for the log.</param>
    /// <param name="Change">The change, if there is one.</param>
    public sealed record Reconfigure(IReadOnlyList<VoterId> Learners, IReadOnlyList<VoterId> Stalled, VoterChange? Change) : Effect;
}

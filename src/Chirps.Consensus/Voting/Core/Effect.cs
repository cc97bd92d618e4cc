using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Voting;

/// <summary>Why a node moves its files aside.</summary>
internal enum RetireReason
{
    /// <summary>The mesh uses another group.</summary>
    OtherGroup,

    /// <summary>The disk lacks confirmed entries.</summary>
    SetBack,

    /// <summary>The files are damaged, and the group works without them.</summary>
    Damaged,
}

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
    /// <remarks>Damaged files are first moved aside, and replaced by their readable part.</remarks>
    public sealed record Recover(Origin Origin) : Effect;

    /// <summary>Stops the replica, moves its files aside, and continues with an empty disk.</summary>
    public sealed record Retire(RetireReason Reason) : Effect;

    /// <summary>Stops the replica and keeps its files, because another process has the name of this node.</summary>
    public sealed record Suspend : Effect;

    /// <summary>Starts the stored replica again after <see cref="Suspend"/>.</summary>
    public sealed record Resume : Effect;

    /// <summary>Sets the learners of the leader, and proposes a change of the voters. Does not wait for the commit.</summary>
    /// <param name="Learners">The members that get the log besides the voters.</param>
    /// <param name="Stalled">The learners that are passed over from now on, for the log.</param>
    /// <param name="Change">The change, if there is one.</param>
    public sealed record Reconfigure(IReadOnlyList<VoterId> Learners, IReadOnlyList<VoterId> Stalled, VoterChange? Change) : Effect;
}

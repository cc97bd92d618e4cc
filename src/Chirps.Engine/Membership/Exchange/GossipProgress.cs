using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>How far this node has spread the newest fact about a member. Part of its <see cref="MemberRecord"/>.</summary>
internal struct GossipProgress
{
    /// <summary>Whether the gossip queue holds an update about it.</summary>
    public bool IsQueued { get; set; }

    /// <summary>How often the queued update has been sent.</summary>
    public int Transmissions { get; set; }

    /// <summary>The position of the update in the order of queuing, a running number.</summary>
    public ulong QueueOrder { get; set; }

    /// <summary>When a stale fact about it, or from it, was last answered.</summary>
    public MeshInstant? LastAnswer { get; set; }
}

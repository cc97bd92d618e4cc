namespace Chirps.Engine.Membership;

/// <summary>The members that may be picked. This node never is.</summary>
internal enum PeerFilter
{
    /// <summary>Alive members.</summary>
    Alive,

    /// <summary>Alive and suspect members, and those dead for a short time.</summary>
    Gossip,

    /// <summary>Dead members.</summary>
    Dead,
}

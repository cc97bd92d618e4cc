using Chirps.Engine.Membership;

namespace Chirps.Node.Raft;

/// <summary>
/// Carries the messages of many consensus groups over one mesh. Messages are opaque: the transport knows no terms, indexes or entries. Thread-safe.
/// </summary>
/// <remarks>
/// Guarantees what Raft needs, and no more: a message may be lost, but is never damaged, and comes from the node that its sender's certificate names.
/// Messages of one class to one process keep their order; after restarts and reconnects some may be missing. No result means that a peer is dead.
/// </remarks>
public interface IRaftTransport
{
    /// <summary>This node.</summary>
    MemberId Self { get; }

    /// <summary>Opens a group on this node. Dispose the group to close it.</summary>
    /// <param name="group">The number of the group, which is the same on every node.</param>
    /// <param name="options">How this node receives messages of the group.</param>
    /// <exception cref="InvalidOperationException">The group is already open on this node.</exception>
    IRaftGroup Open(ulong group, RaftGroupOptions? options = null);

    /// <summary>Watches the membership status of peers. Use it as a hint to start an election or a retry earlier, never as a reason to remove a peer from a group.</summary>
    RaftPeerFeed WatchPeers();
}

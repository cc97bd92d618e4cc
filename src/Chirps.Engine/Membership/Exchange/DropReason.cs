using System.ComponentModel;

namespace Chirps.Engine.Membership;

/// <summary>Why a well-formed input or an output was dropped. A closed set: the names become metric tags.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum DropReason
{
    /// <summary>The datagram belongs to another cluster.</summary>
    WrongCluster,

    /// <summary>The datagram names another sender than the carrier authenticated.</summary>
    SenderMismatch,

    /// <summary>The datagram names this node as its sender.</summary>
    FromSelf,

    /// <summary>An Alive fact about an unknown member was refused because the member table is full.</summary>
    TableFull,

    /// <summary>Too many outgoing datagrams were queued.</summary>
    OutboxFull,

    /// <summary>An event was overwritten before it was taken.</summary>
    EventsFull,

    /// <summary>A queued update was dropped in favor of newer ones.</summary>
    GossipQueueFull,

    /// <summary>A request for an indirect probe was refused because too many were running.</summary>
    TooManyHelps,

    /// <summary>An ack or nack did not match a running probe.</summary>
    LateAnswer,

    /// <summary>The answer to a stale fact was suppressed by the rate limit.</summary>
    AnswerLimited,

    /// <summary>The datagram came from another process with the identity of a known one.</summary>
    IdentityConflict,

    /// <summary>Another member reported that a member left. The member is probed instead.</summary>
    UnprovenLeave,

    /// <summary>Key-values were refused because earlier ones are missing here; they are sent again.</summary>
    StateGap,

    /// <summary>Key-values exceeded a quota.</summary>
    StateOverQuota,

    /// <summary>A transfer was dropped before it was taken.</summary>
    TransfersFull,

    /// <summary>An accusation by an unknown member, or by a process that is itself considered dead, was ignored.</summary>
    UnheededAccusation,

    /// <summary>Key-values of a member that signs its own were relayed by another member without that signature.</summary>
    StateUnproven,

    /// <summary>News of a process had such a high generation that the member could not refute it with a higher one.</summary>
    Unanswerable,
}

using System.ComponentModel;

namespace Chirps.Engine.Carrier;

/// <summary>Why a packet of the UDP carrier was dropped. A closed set: the names become metric tags.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum PacketFault
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>Too short for a membership datagram and its envelope.</summary>
    Truncated,

    /// <summary>Longer than the datagram budget.</summary>
    Oversized,

    /// <summary>Does not start like a packet of this format: other traffic on the port.</summary>
    NotAPacket,

    /// <summary>A format version this build does not support.</summary>
    UnknownVersion,

    /// <summary>A reserved flag is set.</summary>
    BadFlags,

    /// <summary>The checksum does not match: damaged in transit.</summary>
    BadChecksum,

    /// <summary>The cluster tag is that of another cluster.</summary>
    WrongCluster,

    /// <summary>Names this node as its sender.</summary>
    FromSelf,

    /// <summary>Sealed with a key this node does not have.</summary>
    UnknownKey,

    /// <summary>From an earlier process of a sender that has restarted since.</summary>
    FormerProcess,

    /// <summary>Received before, or too old for the replay window.</summary>
    Replayed,

    /// <summary>A known source exceeded its rate limit.</summary>
    PeerLimited,

    /// <summary>Unknown sources together exceeded their rate limit.</summary>
    StrangersLimited,

    /// <summary>Known sources together exceeded the rate limit of this node.</summary>
    RateLimited,

    /// <summary>Authentication failed: another key, another receiver, or changed in transit.</summary>
    NotAuthentic,

    /// <summary>The membership datagram names another sender or process than its envelope.</summary>
    SenderMismatch,
}

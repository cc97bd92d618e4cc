using System.ComponentModel;

namespace Chirps.Engine.Wire;

/// <summary>The kind of a datagram: byte 1 of the header.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MessageKind : byte
{
    /// <summary>Only facts; needs no answer.</summary>
    Gossip = 1,

    /// <summary>Asks the addressed process for an ack.</summary>
    Ping = 2,

    /// <summary>Asks a member to ping another one and to report the result.</summary>
    PingRequest = 3,

    /// <summary>Answers a ping, a relayed ping or a leave.</summary>
    Ack = 4,

    /// <summary>Announces that the sender is leaving.</summary>
    Leave = 5,

    /// <summary>A part of the sender's member table.</summary>
    AntiEntropy = 6,

    /// <summary>Answers a ping request: no ack has arrived.</summary>
    Nack = 7,

    /// <summary>Requests the whole member table and introduces the sender.</summary>
    Join = 8,

    /// <summary>Answers a ping for another name, or for an earlier process of the same name.</summary>
    WrongIdentity = 9,

    /// <summary>One hash for each bucket of names over the sender's key-values. The receiver answers where they differ.</summary>
    StateSummary = 10,

    /// <summary>The versions of the sender's copies of key-values.</summary>
    StateDigest = 11,

    /// <summary>Key-values that the receiver lacks.</summary>
    StateDelta = 12,

    /// <summary>One hash for each bucket of names over the sender's member table. The receiver answers where they differ.</summary>
    TableSummary = 13,

    /// <summary>The newest heartbeats known to the sender.</summary>
    Heartbeats = 14,
}

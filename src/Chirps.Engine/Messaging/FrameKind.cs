using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>The kind of a frame: the byte after its length.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum FrameKind : byte
{
    /// <summary>The first frame of a connection in each direction: the sender's process, its limits and its features.</summary>
    Hello = 1,

    /// <summary>Opens a lane on a stream; sent again after <see cref="Lost"/>.</summary>
    Open = 2,

    /// <summary>A message that is acknowledged.</summary>
    Message = 3,

    /// <summary>A message whose id the receiver remembers, so that the caller may send it again.</summary>
    Repeatable = 4,

    /// <summary>Replaces a message that was abandoned after an attempt to send it.</summary>
    Skip = 5,

    /// <summary>Acknowledges the messages of the other direction of the same stream.</summary>
    Acknowledge = 6,

    /// <summary>Answers <see cref="Open"/>: the receiver does not know this epoch and discards everything until the next <see cref="Open"/>.</summary>
    Lost = 7,

    /// <summary>A best-effort message that did not fit in a datagram; the only frame of its stream.</summary>
    Ephemeral = 8,

    /// <summary>Asks the peer that dialed this connection to dial again.</summary>
    Renew = 9,

    /// <summary>Key-values too large for datagrams; the only frame of its stream.</summary>
    Transfer = 10,

    /// <summary>Topics and patterns that the sender wants, on a separate stream. Only for peers with <see cref="PeerFeatures.Interest"/>.</summary>
    Interest = 11,

    /// <summary>Acknowledges a version of <see cref="Interest"/>, in the other direction of its stream.</summary>
    InterestAcknowledge = 12,
}

/// <summary>Why bytes are not a valid frame. A closed set: the names become metric labels.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum FrameFault
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>Too short for its kind.</summary>
    Truncated,

    /// <summary>Its length is above the limit.</summary>
    TooLong,

    /// <summary>An unknown kind or protocol version.</summary>
    Unknown,

    /// <summary>The topic is empty or not UTF-8.</summary>
    BadTopic,

    /// <summary>A frame that is not allowed here: a message before its lane is open, a gap in the sequence numbers, an acknowledgment of a message that was not sent.</summary>
    OutOfPlace,

    /// <summary>The headers of a message are not a valid <see cref="HeaderBlock"/>.</summary>
    BadHeaders,
}

namespace Chirps.Engine.Wire;

/// <summary>The flags of a message: byte 20 of the header.</summary>
[Flags]
internal enum MessageFlags : byte
{
    /// <summary>No flags.</summary>
    None = 0,

    /// <summary>Leave: the sender requests an ack and will retry.</summary>
    RequestAck = 1,

    /// <summary>Anti-entropy, state digest: the sender also requests the receiver's data.</summary>
    RequestTable = 2,

    /// <summary>Anti-entropy, table summary: the message answers a request.</summary>
    Answer = 4,

    /// <summary>Gossip: the sender is about to declare the member of the first fact dead, and requests newer facts about it.</summary>
    RequestNews = 8,
}

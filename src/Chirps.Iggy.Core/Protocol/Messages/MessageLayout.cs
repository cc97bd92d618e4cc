namespace Chirps.Iggy.Protocol.Messages;

/// <summary>The layout of messages on the wire.</summary>
internal enum MessageLayout
{
    /// <summary>Consecutive messages with 64-byte headers.</summary>
    Classic,

    /// <summary>Batches with 256-byte headers, containing messages with 48-byte headers (VSR).</summary>
    Batches,
}

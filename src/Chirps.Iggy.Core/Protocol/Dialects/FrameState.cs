namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The result of reading a frame header from received bytes.</summary>
internal enum FrameState
{
    /// <summary>The header is incomplete; more bytes are needed.</summary>
    Incomplete,

    /// <summary>The header was read.</summary>
    Ready,

    /// <summary>The bytes are not a frame, or the body exceeds the limit. The connection must be closed.</summary>
    Malformed,
}

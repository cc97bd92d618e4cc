namespace Chirps.Iggy.Embedded.Log;

/// <summary>The result of a step of a <see cref="FrameWalker"/>.</summary>
internal enum WalkStep
{
    /// <summary>A frame with an intact header and the expected offset.</summary>
    Frame,

    /// <summary>Bytes that are not the expected frame. The next step continues after them.</summary>
    Damage,

    /// <summary>The end of the segment.</summary>
    End,
}

using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>The fields of the frame that opens a lane.</summary>
/// <param name="Lane">The lane, below <see cref="FrameCodec.LanesMax"/>.</param>
/// <param name="Generation">The generation of the sender's process; not 0.</param>
/// <param name="PeerGeneration">The generation of the receiver's process that the sender expects; 0 when it is unknown.</param>
/// <param name="Epoch">The epoch. Sequence numbers restart with each epoch, and the epochs of a sender only increase.</param>
/// <param name="First">The number of the first message that follows. All earlier ones are settled for the sender.</param>
/// <param name="Window">The maximum number of unsettled messages, at most <see cref="FrameCodec.WindowMax"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LaneOpening(
    byte Lane,
    ulong Generation,
    ulong PeerGeneration,
    ulong Epoch,
    ulong First,
    int Window);

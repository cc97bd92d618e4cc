using System.ComponentModel;
using Chirps.Engine.Membership;

namespace Chirps.Engine.Carrier;

/// <summary>Limits on the packets a node accepts over plain UDP. Immutable.</summary>
/// <param name="PacketBytesMax">The longest packet, in bytes.</param>
/// <param name="PacketsPerSecond">The sustained rate of all known sources together. Unknown sources together may add a quarter of it.</param>
/// <param name="Burst">The burst of all known sources together.</param>
/// <param name="PeerPacketsPerSecond">The sustained rate of one known source.</param>
/// <param name="PeerBurst">The burst of one known source.</param>
/// <param name="PeersMax">The number of sources, and of senders, to remember. Beyond it, the one silent for the longest time is forgotten.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PacketLimits(int PacketBytesMax, int PacketsPerSecond, int Burst, int PeerPacketsPerSecond, int PeerBurst, int PeersMax)
{
    /// <summary>The smallest <see cref="PacketBytesMax"/> a node can use.</summary>
    /// <remarks>The smallest <see cref="SwimSettings.DatagramBytesMax"/> and the envelope.</remarks>
    public const int PacketBytesLeast = 600 + PacketFormat.OverheadBytes;
}

using Chirps.Engine.Carrier;

namespace Chirps.Node.Udp;

/// <summary>A stored key, with its creation date.</summary>
public sealed record StoredKey(PacketKey Key, DateOnly Made);

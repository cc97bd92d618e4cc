namespace Chirps.Engine.Carrier;

/// <summary>The variable fields of a packet header.</summary>
/// <param name="IsBound">Whether the packet is sealed for one receiver. A request to a seed is not, because only the seed's address is known.</param>
/// <param name="Key">The id of the key that sealed the packet.</param>
/// <param name="ClusterTag">The top byte of the hash of the cluster's name.</param>
/// <param name="Sender">The hash of the sender's name.</param>
/// <param name="Generation">The generation of the sender's process, 48 bits.</param>
/// <param name="Counter">The number of the packet within the process, 48 bits.</param>
internal readonly record struct PacketHeader(bool IsBound, byte Key, byte ClusterTag, ulong Sender, ulong Generation, ulong Counter);

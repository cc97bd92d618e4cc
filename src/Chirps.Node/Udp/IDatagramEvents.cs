using Chirps.Engine.Membership;

namespace Chirps.Node.Udp;

/// <summary>Callbacks from the UDP carrier to the rest of the node, on the carrier's threads.</summary>
internal interface IDatagramEvents
{
    /// <summary>Called for each membership datagram from a holder of the key. Must not keep the bytes.</summary>
    void DatagramReceived(MemberAddress address, ReadOnlySpan<byte> datagram);

    /// <summary>Called when the network reports that an address is unreachable. Such reports can be forged, so they are evidence, not proof.</summary>
    void AddressUnreachable(MemberAddress address);

    /// <summary>Called for a packet that names a process with a successor. The packet is not authenticated: it is worth a small answer from time to time, no more.</summary>
    void FormerProcessHeard(ulong sender, MemberAddress address);
}

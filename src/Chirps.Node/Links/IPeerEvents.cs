using Chirps.Engine.Membership;

namespace Chirps.Node.Links;

/// <summary>Callbacks from the connections to the rest of the node.</summary>
internal interface IPeerEvents
{
    /// <inheritdoc cref="SwimEngine.Slowdown"/>
    double Slowdown { get; }

    /// <inheritdoc cref="SwimEngine.SizeFactor"/>
    int SizeFactor { get; }

    /// <summary>Called for each membership datagram. Must not keep the bytes.</summary>
    void DatagramReceived(MemberId from, MemberAddress address, ReadOnlySpan<byte> datagram);

    /// <summary>Called for key-values that were too large for datagrams and came over a stream. Must not keep the bytes.</summary>
    void TransferReceived(MemberId from, MemberAddress address, ReadOnlySpan<byte> transfer);

    /// <summary>Called when an established connection was lost without either side having closed it on purpose.</summary>
    void ConnectionLost(MemberId peer);

    /// <summary>Called when a member does not answer at the address that it announces, although it is connected.</summary>
    void AddressSilent(MemberId peer)
    {
        // Optional: only MeshNode passes the report on to the member.
    }

    /// <summary>Called when a connection has begun to carry the messages of a peer.</summary>
    void SessionAdmitted(MemberId peer);

    /// <summary>Called when a send has a short deadline or no connection: <see cref="PeerConnections.CheckSends"/> must then run often. Any thread.</summary>
    void SendDueSoon();

    /// <summary>Returns whether the membership has this process of a peer, or a later one, as alive or suspect.</summary>
    bool IsPresent(MemberId peer, ulong generation);

    /// <summary>Returns the current address of a member.</summary>
    bool TryGetAddress(MemberId peer, out MemberAddress address);
}

namespace Chirps;

/// <summary>The connection to one peer, as measured by the transport.</summary>
/// <param name="Connected">Whether a connection is open.</param>
/// <param name="Outgoing">Whether this node opened it.</param>
/// <param name="SmoothedRtt">The smoothed round-trip time (RFC 9002, section 5.3).</param>
/// <param name="MinRtt">The shortest round-trip time seen.</param>
/// <param name="PacketsSent">QUIC packets sent.</param>
/// <param name="PacketsReceived">QUIC packets received.</param>
/// <param name="BytesSent">UDP payload bytes sent.</param>
/// <param name="BytesReceived">UDP payload bytes received.</param>
/// <param name="DatagramsLost">Datagrams declared lost by the transport.</param>
/// <param name="DatagramsDropped">Datagrams that this node dropped because their queue was full.</param>
/// <param name="Handshake"><c>Full</c>, <c>Resumed</c>, or <c>Early</c> if data was sent before the handshake completed (0-RTT).</param>
/// <param name="ValidUntil">When the first of the two peers' certificates expires.</param>
/// <param name="Lanes">The lanes of Control messages used so far. They outlive the connection.</param>
[GenerateSerializer, Immutable, Alias("Chirps.LinkStatistics")]
public sealed record LinkStatistics(
    [property: Id(0)] bool Connected,
    [property: Id(1)] bool Outgoing,
    [property: Id(2)] TimeSpan SmoothedRtt,
    [property: Id(3)] TimeSpan MinRtt,
    [property: Id(4)] long PacketsSent,
    [property: Id(5)] long PacketsReceived,
    [property: Id(6)] long BytesSent,
    [property: Id(7)] long BytesReceived,
    [property: Id(8)] long DatagramsLost,
    [property: Id(9)] long DatagramsDropped,
    [property: Id(10)] string Handshake,
    [property: Id(11)] DateTimeOffset ValidUntil,
    [property: Id(12)] IReadOnlyList<LaneStatistics> Lanes);

/// <summary>One lane of Control messages to a peer.</summary>
/// <param name="Lane">The number of the lane; see <see cref="MessageLane"/>.</param>
/// <param name="Unsettled">Messages sent and not yet acknowledged by the peer's node.</param>
/// <param name="Waiting">Messages that wait for space in the lane or for a connection.</param>
/// <param name="Bytes">Payload bytes of the unsettled and waiting messages.</param>
/// <param name="Delivered">Messages acknowledged so far.</param>
/// <param name="Retransmitted">Messages resent on a new connection so far.</param>
[GenerateSerializer, Immutable, Alias("Chirps.LaneStatistics")]
public sealed record LaneStatistics(
    [property: Id(0)] int Lane,
    [property: Id(1)] int Unsettled,
    [property: Id(2)] int Waiting,
    [property: Id(3)] long Bytes,
    [property: Id(4)] long Delivered,
    [property: Id(5)] long Retransmitted);

namespace Chirps.Quic;

/// <summary>Counters of one endpoint since it was opened.</summary>
public sealed record EndpointStatistics
{
    /// <summary>UDP datagrams received.</summary>
    public long PacketsReceived { get; init; }

    /// <summary>UDP payload bytes received.</summary>
    public long BytesReceived { get; init; }

    /// <summary>UDP datagrams handed to the kernel.</summary>
    public long PacketsSent { get; init; }

    /// <summary>UDP payload bytes sent.</summary>
    public long BytesSent { get; init; }

    /// <summary>UDP datagrams that the kernel did not accept; QUIC treats them as lost.</summary>
    public long PacketsUnsent { get; init; }

    /// <summary>System calls made to receive.</summary>
    public long ReceiveCalls { get; init; }

    /// <summary>System calls made to send.</summary>
    public long SendCalls { get; init; }

    /// <summary>Application datagrams dropped before sending, because a queue was full or the path's MTU shrank. Includes those of closed connections.</summary>
    public long DatagramsDropped { get; init; }

    /// <summary>Application datagrams whose packet was declared lost. Includes those of closed connections.</summary>
    public long DatagramsLost { get; init; }

    /// <summary>Current connections, including closing ones.</summary>
    public long Connections { get; init; }

    /// <summary>Incoming handshakes in progress.</summary>
    public long HandshakesPending { get; init; }

    /// <summary>Completed handshakes.</summary>
    public long HandshakesCompleted { get; init; }

    /// <summary>Completed handshakes that resumed a session, without early data.</summary>
    public long HandshakesResumed { get; init; }

    /// <summary>Completed handshakes that resumed a session, with early data.</summary>
    public long HandshakesEarly { get; init; }

    /// <summary>Handshakes whose early data the server rejected, on either side.</summary>
    public long EarlyDataRefused { get; init; }

    /// <summary>Early data rejected because its first flight was seen before.</summary>
    public long ReplaysRefused { get; init; }

    /// <summary>Handshakes that timed out.</summary>
    public long HandshakesTimedOut { get; init; }

    /// <summary>Handshakes that failed with a QUIC or TLS error other than a refusal.</summary>
    public long HandshakesFailed { get; init; }

    /// <summary>Handshakes in which the peer refused this endpoint.</summary>
    public long RefusedByPeer { get; init; }

    /// <summary>Retry packets sent.</summary>
    public long RetriesSent { get; init; }

    /// <summary>Stateless resets sent.</summary>
    public long ResetsSent { get; init; }

    /// <summary>Version negotiation packets sent.</summary>
    public long VersionNegotiationsSent { get; init; }

    /// <summary>Peers that this endpoint refused, by reason. Contains every reason.</summary>
    public required IReadOnlyDictionary<PeerRefusal, long> Refusals { get; init; }

    /// <summary>Packets discarded before they reached a connection, by reason. Contains every reason.</summary>
    public required IReadOnlyDictionary<PacketDrop, long> Drops { get; init; }
}

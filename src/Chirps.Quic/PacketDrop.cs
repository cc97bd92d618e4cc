namespace Chirps.Quic;

/// <summary>Why a received packet was discarded before it reached a connection.</summary>
public enum PacketDrop
{
    /// <summary>A client's first packet, from a source that has reached its limit of handshakes.</summary>
    SourceLimit,

    /// <summary>Too short for a QUIC packet.</summary>
    TooShort,

    /// <summary>Its header is invalid, or it cannot start a connection.</summary>
    Malformed,

    /// <summary>It belongs to no known connection.</summary>
    UnknownConnection,

    /// <summary>It asks for a QUIC version other than 1.</summary>
    UnsupportedVersion,

    /// <summary>Its address token is forged, for another address, or expired.</summary>
    InvalidToken,

    /// <summary>The client must first validate its address (Retry).</summary>
    AddressUnproven,

    /// <summary>Too many handshakes are in progress.</summary>
    HandshakeLimit,

    /// <summary>Too many connections are open.</summary>
    ConnectionLimit,

    /// <summary>It was for the other endpoint of the port, whose queue was full.</summary>
    HandOverLimit,
}

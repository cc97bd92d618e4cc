namespace Chirps.Quic;

/// <summary>How a connection ended.</summary>
public enum CloseKind
{
    /// <summary>This side closed it.</summary>
    Local,

    /// <summary>The peer's application closed it; code and reason are the peer's.</summary>
    Peer,

    /// <summary>This side refused the peer's certificate or identity.</summary>
    PeerRefused,

    /// <summary>The peer refused this side's certificate or identity.</summary>
    PeerRefusedUs,

    /// <summary>No packet arrived within the idle timeout.</summary>
    IdleTimeout,

    /// <summary>The handshake did not finish in time: the peer did not answer, or answered too slowly.</summary>
    HandshakeTimeout,

    /// <summary>The peer has lost the connection's state, typically by a restart.</summary>
    StatelessReset,

    /// <summary>A QUIC or TLS error on either side.</summary>
    Transport,

    /// <summary>The local endpoint was disposed.</summary>
    EndpointClosed,

    /// <summary>The attempt is no longer needed: the peer is connected over another transport.</summary>
    Superseded,
}

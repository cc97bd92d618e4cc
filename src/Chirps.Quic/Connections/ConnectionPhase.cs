namespace Chirps.Quic;

/// <summary>The phases of a connection, in the order in which it passes them.</summary>
internal enum ConnectionPhase
{
    /// <summary>The handshake is not complete.</summary>
    Handshaking,

    /// <summary>In use.</summary>
    Open,

    /// <summary>Closed, but still answering or ignoring late packets (RFC 9000 section 10.2).</summary>
    Closing,

    /// <summary>All native state is freed.</summary>
    Dead,
}

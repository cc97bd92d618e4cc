namespace Chirps.Quic;

/// <summary>The transport that carries the packets.</summary>
public enum TransportProvider
{
    /// <summary>QUIC, and TCP for peers that do not answer over QUIC. Uses ngtcp2 if its library loads, otherwise System.Net.Quic.</summary>
    Auto,

    /// <summary>ngtcp2 with OpenSSL.</summary>
    Ngtcp2,

    /// <summary>System.Net.Quic: no datagrams, early data, priorities or choice of congestion control.</summary>
    System,

    /// <summary>TCP with TLS, in managed code only. Connects to nodes with <see cref="Auto"/> or <c>Tcp</c>.</summary>
    Tcp,
}

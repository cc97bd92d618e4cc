using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Chirps.Quic;

/// <summary>The options of an endpoint, checked by <see cref="QuicTransport.Open(QuicEndpointOptions, ITransportHandler, Microsoft.Extensions.Logging.ILogger?)"/>.</summary>
public sealed record QuicEndpointOptions
{
    /// <summary>The address to bind; port 0 selects a free one.</summary>
    public required IPEndPoint Bind { get; init; }

    /// <summary>This node's certificate and key, and the authorities it trusts.</summary>
    public required TlsMaterial Tls { get; init; }

    /// <summary>The application protocol both sides must agree on.</summary>
    /// <value><c>chirps/1</c> by default; 1 to 255 ASCII characters.</value>
    public string Alpn { get; init; } = "chirps/1";

    /// <summary>The congestion controller of new connections.</summary>
    /// <remarks>BBR keeps most of its rate under random loss of up to 1 %, and its pacing keeps queues short, which small messages beside bulk need.</remarks>
    /// <value><see cref="CongestionControl.Bbr"/> by default.</value>
    public CongestionControl Congestion { get; init; } = CongestionControl.Bbr;

    /// <summary>The transport that carries the packets.</summary>
    /// <value><see cref="TransportProvider.Auto"/> by default.</value>
    public TransportProvider Provider { get; init; }

    /// <summary>Whether to resume earlier sessions, and to use early data.</summary>
    /// <value><see cref="Resumption.EarlyData"/> by default.</value>
    public Resumption Resumption { get; init; } = Resumption.EarlyData;

    /// <summary>Maximum bytes of early data that a client sends and a server accepts. A client that sends more is refused.</summary>
    /// <value>64 KiB by default.</value>
    public int EarlyDataMaxBytes { get; init; } = 64 * 1024;

    /// <summary>When clients must validate their address.</summary>
    /// <value><see cref="AddressValidation.UnderLoad"/> by default.</value>
    public AddressValidation AddressValidation { get; init; }

    /// <summary>How long a connection may receive nothing before it is closed. The smaller value of both sides applies.</summary>
    /// <value>30 seconds by default; at least 10 milliseconds.</value>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a connection may be silent before it sends a ping; zero for never.</summary>
    /// <remarks>Must be below <see cref="IdleTimeout"/> to keep an unused connection open.</remarks>
    /// <value>10 seconds by default.</value>
    public TimeSpan KeepAlive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a handshake may take.</summary>
    /// <value>5 seconds by default.</value>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Bytes that a peer may send on one stream before it needs credit, at first.</summary>
    /// <remarks>Bounds memory, and the delay that bulk data causes for urgent data. Below <see cref="ConnectionWindowBytes"/>, one stalled stream
    /// cannot stop the others. A stream carries at most this much per round trip: 100 MB/s at 10 ms. On longer paths it grows up to <see cref="StreamWindowMaxBytes"/>.</remarks>
    /// <value>1 MiB by default.</value>
    public int StreamWindowBytes { get; init; } = 1 << 20;

    /// <summary>Bytes that a peer may send on all streams of a connection before it needs credit.</summary>
    /// <value>4 MiB by default.</value>
    public int ConnectionWindowBytes { get; init; } = 4 << 20;

    /// <summary>Whether unread bytes of one stream count against all streams of the connection.</summary>
    /// <remarks>
    /// With <see langword="false"/>, a stream without a reader does not stop the others. The memory that a peer
    /// can occupy is then bounded by the windows of all its streams together.
    /// </remarks>
    /// <value><see langword="true"/> by default.</value>
    public bool SharedWindow { get; init; } = true;

    /// <summary>The maximum window of a stream. A window grows when more than a third of it arrives within the path's shortest round trip.</summary>
    /// <remarks>The connection's window grows with it. With <see cref="SharedWindow"/>, streams without <see cref="ITransportStream.AutoCredit"/> keep theirs.</remarks>
    /// <value>32 MiB by default: 300 MB/s at 100 ms. A value up to <see cref="StreamWindowBytes"/> disables the growth.</value>
    public int StreamWindowMaxBytes { get; init; } = 32 << 20;

    /// <summary>The bytes by which the windows of all connections may grow together. Bounds the memory that peers can occupy beyond the initial windows.</summary>
    /// <value>256 MiB by default.</value>
    public long WindowGrowthMaxBytes { get; init; } = 256L << 20;

    /// <summary>The <see cref="ITransportStream.SendLimit"/> of new streams.</summary>
    /// <value>4 MiB by default.</value>
    public int StreamSendLimitBytes { get; init; } = 4 << 20;

    /// <summary>Maximum streams that a peer may have open at a time.</summary>
    /// <value>64 by default.</value>
    public int StreamsPerPeerMax { get; init; } = 64;

    /// <summary>Maximum connections of the endpoint; more incoming ones are refused. Outgoing connections count, but are never refused.</summary>
    /// <value>4096 by default.</value>
    public int ConnectionsMax { get; init; } = 4096;

    /// <summary>Maximum incoming handshakes in progress; more are refused.</summary>
    /// <remarks>From a quarter of it on, clients must first validate their address with a Retry, which costs a round trip. One source
    /// (an IPv4 address or an IPv6 /64 prefix) may use a quarter.</remarks>
    /// <value>256 by default.</value>
    public int HandshakesMax { get; init; } = 256;

    /// <summary>Maximum datagrams waiting on one connection, for each class. A full queue drops its oldest one.</summary>
    /// <value>1024 by default.</value>
    public int DatagramQueueMax { get; init; } = 1024;

    /// <summary>
    /// A secret that survives a restart of the process. Stateless reset tokens are derived from it, by which peers
    /// learn at once that their connections are lost (RFC 9000 section 10.3).
    /// </summary>
    /// <remarks>Use it for this endpoint only: anyone who knows it can end the endpoint's connections.</remarks>
    /// <value><see langword="null"/> by default: the certificate's private key is used instead, and after a change of certificates peers wait for <see cref="IdleTimeout"/>.</value>
    public string? ResetSecret { get; init; }

    /// <summary>The largest UDP payload to send after path MTU discovery (RFC 9000 section 14.3). Connections begin with 1200 bytes
    /// and probe for the size of Ethernet packets and for larger ones, without losing data.</summary>
    /// <value>4096 bytes by default; 1200 to 65527. Larger packets move bulk data faster, but every connection then holds a buffer of that size.</value>
    public int UdpPayloadMax { get; init; } = 4096;

    /// <summary>Called when a peer requests the second protocol of the port before <see cref="ITransportEndpoint.OpenBeside"/> was called. Call it then.</summary>
    /// <remarks>Called on the endpoint's thread, possibly by several endpoints of the port at the same time.</remarks>
    /// <value><see langword="null"/> by default: such connections are refused.</value>
    public Action? BesideWanted { get; init; }

    /// <summary>Replaces the certificate's identity, so that tests can present a certificate without one.</summary>
    internal TransportIdentity? IdentityOverride { get; init; }

    /// <summary>False sends packets one at a time, as on kernels and devices without segmentation offload, so that tests cover it.</summary>
    internal bool Segmentation { get; init; } = true;

    /// <summary>False makes a client present no certificate, so that tests cover the refusal.</summary>
    internal bool PresentCertificate { get; init; } = true;

    /// <summary>Measures the age of the key of session tickets, so that tests need not wait for a day.</summary>
    internal TimeProvider TicketClock { get; init; } = TimeProvider.System;

    /// <summary>TLS versions over TCP: 1.3, and 1.2 where <c>SslStream</c> supports no newer one (macOS as a server, older Windows). Tests leave one out.</summary>
    internal SslProtocols TcpTls { get; init; } = SslProtocols.Tls13 | SslProtocols.Tls12;

    /// <summary>The provider that serves UDP beside a TCP endpoint, which tells its peers. They do not try QUIC with another provider than theirs.</summary>
    internal TransportProvider UdpProvider { get; init; } = TransportProvider.Tcp;

    /// <summary>How long after a connection over TCP <see cref="TransportProvider.Auto"/> first tries QUIC again.</summary>
    internal TimeSpan QuicAgainAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Checks that an address can be reached from a socket bound with these options.</summary>
    /// <exception cref="ArgumentException">The address has no port, or is of another family.</exception>
    internal void CheckReachable(IPEndPoint remote, IPEndPoint local)
    {
        if (remote.Port == 0)
        {
            throw new ArgumentException($"{remote} has no port.", nameof(remote));
        }

        var isDual = Bind.Address.Equals(IPAddress.IPv6Any) && remote.AddressFamily == AddressFamily.InterNetwork;
        if (!isDual && remote.AddressFamily != Bind.AddressFamily)
        {
            throw new ArgumentException($"{remote} cannot be reached from a socket bound to {local}.", nameof(remote));
        }
    }

    /// <summary>Checks all options.</summary>
    /// <exception cref="ArgumentException">A value is outside its documented range; the message names it.</exception>
    internal void Validate()
    {
        ArgumentNullException.ThrowIfNull(Bind);
        ArgumentNullException.ThrowIfNull(Tls);
        Require(Alpn.Length is >= 1 and <= 255 && Alpn.All(char.IsAscii), nameof(Alpn), "1 to 255 ASCII characters");
        Require(Enum.IsDefined(Congestion), nameof(Congestion), "a known controller");
        Require(Enum.IsDefined(Provider), nameof(Provider), "a known provider");
        Require(Enum.IsDefined(Resumption), nameof(Resumption), "a known choice");
        Require(EarlyDataMaxBytes >= 0, nameof(EarlyDataMaxBytes), "zero or more");
        Require(Enum.IsDefined(AddressValidation), nameof(AddressValidation), "a known choice");
        Require(IdleTimeout >= TimeSpan.FromMilliseconds(10), nameof(IdleTimeout), "at least 10 ms");
        Require(KeepAlive >= TimeSpan.Zero, nameof(KeepAlive), "zero or more");
        Require(HandshakeTimeout > TimeSpan.Zero, nameof(HandshakeTimeout), "positive");
        Require(StreamWindowBytes >= 1, nameof(StreamWindowBytes), "positive");
        Require(ConnectionWindowBytes >= StreamWindowBytes, nameof(ConnectionWindowBytes), "at least StreamWindowBytes");
        Require(StreamWindowMaxBytes >= 0, nameof(StreamWindowMaxBytes), "zero or more");
        Require(WindowGrowthMaxBytes >= 0, nameof(WindowGrowthMaxBytes), "zero or more");
        Require(StreamSendLimitBytes >= 1, nameof(StreamSendLimitBytes), "positive");
        Require(StreamsPerPeerMax >= 1, nameof(StreamsPerPeerMax), "positive");
        Require(ConnectionsMax >= 1, nameof(ConnectionsMax), "positive");
        Require(HandshakesMax >= 1, nameof(HandshakesMax), "positive");
        Require(DatagramQueueMax >= 1, nameof(DatagramQueueMax), "positive");
        Require(UdpPayloadMax is >= 1200 and <= 65527, nameof(UdpPayloadMax), "1200 to 65527");
    }

    private static void Require(bool condition, string name, string range)
    {
        if (!condition)
        {
            throw new ArgumentException($"{name} must be {range}.", name);
        }
    }
}

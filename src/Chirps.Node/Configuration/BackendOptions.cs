using Chirps.Quic;

namespace Chirps.Node;

/// <summary>Section <c>Chirps:Backends</c>.</summary>
public sealed class BackendOptions
{
    /// <summary>The connections between nodes, called <c>quic</c> in routes.</summary>
    public QuicOptions Quic { get; set; } = new();

    /// <summary>The store of durable messages, called <c>iggy</c> in routes.</summary>
    public IggyOptions Iggy { get; set; } = new();

    /// <summary>PostgreSQL as that store.</summary>
    public PostgresOptions Postgres { get; set; } = new();

    /// <summary>Returns the key to name in a message: the one that the user has set, or else the one in the section of the node's store.</summary>
    /// <param name="key">Any key. Nodes know the options of all stores by their keys in <c>Backends:Iggy</c>.</param>
    internal string KeyToName(string key)
    {
        var name = key[(key.LastIndexOf(':') + 1)..];
        var isCommon = key.EndsWith($"Backends:Iggy:{name}", StringComparison.Ordinal);
        return isCommon && Postgres.Decides(name, Iggy) ? PostgresOptions.KeyInPlaceOf(key) : key;
    }
}

/// <summary>Section <c>Chirps:Backends:Quic</c>.</summary>
public sealed class QuicOptions
{
    /// <summary>The transport between nodes: <c>Auto</c>, <c>Ngtcp2</c>, <c>System</c> (System.Net.Quic) or <c>Tcp</c>.</summary>
    /// <remarks><c>Auto</c> uses QUIC, and TCP for nodes that do not answer over QUIC, so it reaches all nodes of this version. The others use only the transport that they name, and
    /// reach only nodes that have it too.</remarks>
    /// <value><c>Auto</c> by default.</value>
    public TransportProvider Provider { get; set; }

    /// <summary>The number of lanes for messages that are ordered by topic.</summary>
    /// <remarks>Each lane keeps the order of its messages, and a large or lost message delays only its own lane. With more lanes, topics delay each other less; more lanes than topics
    /// have no effect. With one lane, all messages keep their order.</remarks>
    /// <value>4 by default; 1 to 14.</value>
    [Between(1, Links.MessageLanes.DataMax)]
    public int DataLanes { get; set; } = 4;

    /// <summary>What a new connection reuses from the previous one: <c>None</c>, <c>Tickets</c> or <c>EarlyData</c>.</summary>
    /// <remarks><c>Tickets</c> save the exchange of certificates. <c>EarlyData</c> (0-RTT) also saves a round trip. It carries only messages of lanes that the peer already knows, so
    /// replaying them has no effect. Datagrams wait for the handshake.</remarks>
    /// <value><c>EarlyData</c> by default.</value>
    public Resumption Resumption { get; set; } = Resumption.EarlyData;

    /// <summary>When a peer that connects must prove its address first: <c>UnderLoad</c> or <c>Always</c>.</summary>
    /// <remarks><c>Always</c> adds a round trip to a first handshake. In return, a forged address never costs this node more than one packet.</remarks>
    /// <value><c>UnderLoad</c> by default.</value>
    public AddressValidation AddressValidation { get; set; }

    /// <summary>The congestion control: <c>Reno</c>, <c>Cubic</c> or <c>Bbr</c>.</summary>
    /// <remarks>Without packet loss, all perform alike. With random loss, only <c>Bbr</c> keeps most of its throughput.</remarks>
    /// <value><c>Bbr</c> by default.</value>
    public CongestionControl Congestion { get; set; } = CongestionControl.Bbr;

    /// <summary>The largest UDP payload, in bytes, that connections try on their path.</summary>
    /// <remarks>Connections start with 1,200 bytes and use larger packets if those arrive. Larger packets need less processor time for bulk data, and larger buffers: the next power of
    /// two for each connection. Set 8952 for bulk data in networks with packets of 9,000 bytes, and 1452 if a network sometimes drops larger packets.</remarks>
    /// <value>4096 by default; 1200 to 65527.</value>
    [Between(1200, 65527)]
    public int UdpPayloadMax { get; set; } = 4096;

    /// <summary>How long a connection stays open without receiving a packet.</summary>
    /// <remarks>A shorter time notices a dead path sooner, but also closes connections during short interruptions. Closing a connection does not make the peer suspect: membership
    /// probes it at once.</remarks>
    /// <value>30 seconds by default; 1 millisecond to 1 day, and longer than <see cref="KeepAlive"/>.</value>
    [Between("1ms", "1d")]
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>How often an idle connection sends a packet to stay open.</summary>
    /// <remarks>Must be shorter than <see cref="IdleTimeout"/>. With less than half of it, a connection survives a lost packet. A longer interval saves packets.</remarks>
    /// <value>10 seconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan KeepAlive { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a handshake may take.</summary>
    /// <remarks>A longer time helps overloaded machines and long paths. A shorter one notices unreachable addresses sooner.</remarks>
    /// <value>5 seconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan HandshakeTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The pause before an unreachable peer is dialed again.</summary>
    /// <remarks>It doubles with each failure up to <see cref="ReconnectMax"/>, with jitter. A shorter pause reconnects sooner after a short interruption, and costs more attempts.</remarks>
    /// <value>200 milliseconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan ReconnectFirst { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The longest pause between two attempts to dial an unreachable peer.</summary>
    /// <remarks>Messages may wait this long after a path has recovered. A longer pause saves attempts. Must not be shorter than <see cref="ReconnectFirst"/>. Dead members are not dialed.</remarks>
    /// <value>2 seconds by default; 1 millisecond to 1 day.</value>
    [Between("1ms", "1d")]
    public TimeSpan ReconnectMax { get; set; } = TimeSpan.FromSeconds(2);
}

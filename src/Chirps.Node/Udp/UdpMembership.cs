using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Udp;

/// <summary>Membership over plain UDP. A member's address is then that of its UDP socket, and the member publishes its QUIC address as a key-value.</summary>
internal sealed class UdpMembership : IDatagramEvents, IDisposable
{
    private static readonly TimeSpan _reportPause = TimeSpan.FromMilliseconds(1);

    private readonly MeshNode _node;
    private readonly (string Path, KeyFile Keys) _firstKeys;
    private readonly UdpMetrics _metrics;
    private readonly UdpCarrier _socket;
    private readonly DualCarrier _carrier;
    private KeyWatcher? _keys;
    private long _lastUnreachableReport;
    private long _lastFormerProcessReport;

    /// <summary>Opens the socket. Nothing is received before <see cref="Start"/>.</summary>
    /// <exception cref="MeshConfigurationException">The socket cannot be opened.</exception>
    public UdpMembership(MeshNode node, MemberId self, Generation generation, (string Path, KeyFile Keys) keys, ILoggerFactory loggers)
    {
        _node = node;
        _firstKeys = keys;
        _metrics = new UdpMetrics(node.Metrics);
        _socket = Open(self, generation, loggers);
        _carrier = new DualCarrier(_socket, node.Connections);
    }

    /// <summary>Sends the datagrams of the membership loop.</summary>
    public IMembershipCarrier Carrier => _carrier;

    public IPEndPoint LocalEndPoint => _socket.LocalEndPoint;

    /// <summary>The number of packets that were dropped because of a rate limit.</summary>
    public long RateLimited => _metrics.RateLimited;

    /// <summary>Loads the membership keys, or creates them; <see langword="null"/> when membership uses QUIC.</summary>
    /// <exception cref="MeshConfigurationException">The key file cannot be used, or the system does not support the cipher.</exception>
    public static (string Path, KeyFile Keys)? LoadKeys(MeshOptions options, TimeProvider clock)
    {
        if (options.Swim.Carrier != MembershipCarrier.Udp)
        {
            return null;
        }

        if (!ChaCha20Poly1305.IsSupported)
        {
            throw new MeshConfigurationException("Chirps:Swim:Carrier", "is Udp, which needs ChaCha20-Poly1305; the cryptography library of this system does not support it");
        }

        var path = options.Udp.KeyPath.Length > 0 ? options.Udp.KeyPath : Path.Combine(options.Mesh.DataDirectory, KeyFile.DefaultName);
        try
        {
            return (path, options.Udp.KeyPath.Length > 0 ? KeyFile.Load(path) : KeyFile.LoadOrCreate(path, DateOnly.FromDateTime(clock.GetUtcNow().UtcDateTime)));
        }
        catch (Exception exception) when (exception is KeyFileException or IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException("Chirps:Udp:KeyPath", exception.Message, exception);
        }
    }

    /// <summary>Begins to receive, and to watch the key file.</summary>
    public void Start(ILoggerFactory loggers)
    {
        _socket.Start();
        _keys = new KeyWatcher(_firstKeys.Path, _firstKeys.Keys, _node.Options.Udp.KeyReloadInterval, _socket.Use, _metrics, _node.WallClock, loggers.CreateLogger<KeyWatcher>());
    }

    public HealthCheck Health() => _socket.IsReceiving ? new("membership", true, "ok") : new("membership", false, "the node no longer receives over UDP; see the log");

    /// <inheritdoc cref="UdpCarrier.Renew" />
    public void Renew(Generation generation) => _socket.Renew(generation);

    /// <summary>Changes the membership keys in their file, and applies them.</summary>
    /// <returns>The keys after the change.</returns>
    /// <exception cref="KeyFileException">The change is invalid.</exception>
    /// <exception cref="IOException">The file cannot be written; nothing has changed.</exception>
    public KeyFile ChangeKeys(Func<KeyFile, KeyFile> change) => _keys!.Change(change);

    /// <summary>Publishes the QUIC address of this node.</summary>
    public void WriteQuicAddress(SwimEngine engine, MeshInstant now)
    {
        var address = new IPEndPoint(engine.Self.Address.ToIPEndPoint().Address, _node.Transport.LocalEndPoint.Port);
        engine.Set(now, MeshNode.QuicAddressKey, Encoding.UTF8.GetBytes(address.ToString()));
    }

    /// <summary>Finds the QUIC address that the current process of a member has published.</summary>
    public bool TryGetQuicAddress(Member member, out MemberAddress address)
    {
        address = default;
        var state = _node.ClusterState.FirstOrDefault(state => state.Owner == member.Id && state.Generation == member.Generation);
        if (state?.Find(MeshNode.QuicAddressKey) is not { } entry || !Endpoints.TryParse(Encoding.UTF8.GetString(entry.Value.Span), out var quic))
        {
            return false;
        }

        address = MemberAddress.FromIPEndPoint(quic);
        return true;
    }

    /// <summary>Handles a membership datagram that has arrived over a connection instead of UDP.</summary>
    public void ReceivedOverConnection(MemberId from, ReadOnlySpan<byte> datagram)
    {
        if (!_node.Membership.TryGet(from, out _))
        {
            _node.Counters.MessageDropped(LossReason.WrongCarrier);
            return;
        }

        // The sender suspects that plain datagrams are lost, so the answer goes over both carriers. The address of this connection is not passed on: members are known by their UDP address.
        _carrier.UseFallbackPath(from);
        _node.PostDatagram(from, address: default, datagram);
    }

    public void DatagramReceived(MemberAddress address, ReadOnlySpan<byte> datagram) => _node.PostDatagram(default, address, datagram);

    public void AddressUnreachable(MemberAddress address)
    {
        if (!TryAdmitReport(ref _lastUnreachableReport))
        {
            return;
        }

        // Only for alive members: suspects are probed anyway, and more probes of them would delay those of other members.
        var member = _node.Membership.Members.FirstOrDefault(member => member.Address == address && member.Status == MemberStatus.Alive);
        if (member is not null)
        {
            _node.Loop.TryPost((engine, instant) => engine.Unreachable(instant, member.Id));
        }
    }

    public void FormerProcessHeard(ulong sender, MemberAddress address)
    {
        if (TryAdmitReport(ref _lastFormerProcessReport))
        {
            _node.Loop.TryPost((engine, now) => engine.FormerProcessHeard(now, sender, address));
        }
    }

    public void Dispose()
    {
        _keys?.Dispose();
        _socket.Dispose();
    }

    /// <summary>Limits the rate of reports: they can be forged, and must not fill the inbox.</summary>
    private static bool TryAdmitReport(ref long before)
    {
        var last = Interlocked.Read(ref before);
        var now = Stopwatch.GetTimestamp();
        return Stopwatch.GetElapsedTime(last, now) >= _reportPause && Interlocked.CompareExchange(ref before, now, last) == last;
    }

    private UdpCarrier Open(MemberId self, Generation generation, ILoggerFactory loggers)
    {
        var options = _node.Options;
        try
        {
            return ListenAddress.Bind(
                options,
                bind => new UdpCarrier(
                    bind,
                    options.Mesh.Cluster,
                    self,
                    generation,
                    _firstKeys.Keys.ToRing(),
                    options.Udp.ToLimits(options.SwimSettings.MembersMax),
                    _metrics,
                    this,
                    loggers.CreateLogger<UdpCarrier>()));
        }
        catch (SocketException exception)
        {
            throw new MeshConfigurationException("Chirps:Mesh:ListenAddress", $"cannot listen on {options.Mesh.ListenAddress}: {exception.Message}", exception);
        }
        catch (ArgumentException exception)
        {
            throw new MeshConfigurationException("Chirps:Swim:Carrier", $"generation {generation.Value} does not fit into the time field of a packet: check the system clock", exception);
        }
    }
}

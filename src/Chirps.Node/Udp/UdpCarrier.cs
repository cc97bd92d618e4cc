using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Chirps.Engine.Carrier;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Udp;

/// <summary>Carries membership over plain UDP, with one socket and one receiving thread. The protocol loop sends.</summary>
/// <remarks>Neither direction allocates per packet, except for packets that are not authentic or that the network reports as undeliverable: those raise an exception of the platform.</remarks>
internal sealed partial class UdpCarrier : IMembershipCarrier, IDisposable
{
    /// <summary>The longest possible UDP payload.</summary>
    private const int ReceiveBytes = 65536;

    private const int SocketBufferBytes = 4 << 20;

    /// <summary>Long enough for the queue of the network device to drain, and short compared with a probe.</summary>
    private const int SendTimeoutMilliseconds = 10;

    private static readonly TimeSpan _warningPause = TimeSpan.FromMinutes(1);

    private readonly Socket _socket;
    private readonly bool _isIpv6;
    private readonly PacketSealer _sealer;
    private readonly PacketOpener _opener;
    private readonly UdpMetrics _metrics;
    private readonly IDatagramEvents _events;
    private readonly ILogger _logger;
    private readonly Thread _thread;

    // The packet being sent, and its target. Like the sealer, used by the protocol loop's thread only.
    private readonly byte[] _packet;
    private readonly SocketAddress _target;
    private volatile PacketKeyRing _ring;
    private volatile bool _stopped;
    private MeshInstant? _warned;

    /// <summary>Binds the socket.</summary>
    /// <param name="bind">The address to listen on. An IPv6 wildcard serves IPv4 too.</param>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="self">This node.</param>
    /// <param name="generation">The generation of its process.</param>
    /// <param name="ring">The keys.</param>
    /// <param name="limits">The limits for packets.</param>
    /// <param name="metrics">Counts packets.</param>
    /// <param name="events">Receives datagrams and reports.</param>
    /// <param name="logger">Receives failures and warnings.</param>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public UdpCarrier(IPEndPoint bind, string cluster, MemberId self, Generation generation, PacketKeyRing ring, PacketLimits limits, UdpMetrics metrics, IDatagramEvents events, ILogger logger)
    {
        _ring = ring;
        _metrics = metrics;
        _events = events;
        _logger = logger;
        _isIpv6 = bind.AddressFamily == AddressFamily.InterNetworkV6;
        _packet = new byte[limits.PacketBytesMax];
        _target = SocketNames.Empty(bind.AddressFamily);
        _sealer = new PacketSealer(cluster, self, generation, BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        _opener = new PacketOpener(cluster, self, limits);
        _thread = new Thread(Receive) { IsBackground = true, Name = $"chirps-udp-{self}" };
        _socket = new Socket(bind.AddressFamily, SocketType.Dgram, ProtocolType.Udp) { SendTimeout = SendTimeoutMilliseconds };
        try
        {
            if (_isIpv6)
            {
                _socket.DualMode = bind.Address.Equals(IPAddress.IPv6Any);
            }

            _socket.ReceiveBufferSize = SocketBufferBytes;
            _socket.SendBufferSize = SocketBufferBytes;
            _socket.Bind(bind);
            UnreachableReports.Enable(_socket);
            LocalEndPoint = (IPEndPoint)_socket.LocalEndPoint!;
        }
        catch
        {
            _socket.Dispose();
            _sealer.Dispose();
            throw;
        }
    }

    /// <summary>The address on which the carrier listens.</summary>
    public IPEndPoint LocalEndPoint { get; }

    /// <summary>Whether packets are being received. True after the start, unless receiving has failed.</summary>
    public bool IsReceiving => _thread.IsAlive;

    /// <summary>Starts receiving.</summary>
    public void Start() => _thread.Start();

    /// <summary>Applies other keys from the next packet on. Any thread.</summary>
    public void Use(PacketKeyRing ring) => _ring = ring;

    /// <summary>Switches to a new generation of this process, which must be on disk already. Called on the sender's thread.</summary>
    public void Renew(Generation generation) => _sealer.Renew(generation);

    /// <inheritdoc/>
    public void SendDatagram(MemberId target, MemberAddress address, ReadOnlySpan<byte> datagram, bool urgent)
    {
        var length = SocketNames.TryWrite(address, _target.Buffer.Span, _isIpv6) ? _sealer.Seal(_ring, target, datagram, _packet) : 0;
        if (length > 0 && TrySend(_packet.AsSpan(0, length)))
        {
            _metrics.Sent(length);
        }
        else
        {
            _metrics.Unsent();
        }
    }

    public void Dispose()
    {
        _stopped = true;
        _socket.Dispose();
        if (_thread.IsAlive)
        {
            _thread.Join();
        }

        _sealer.Dispose();
        _opener.Dispose();
    }

    private bool TrySend(ReadOnlySpan<byte> packet)
    {
        if (TrySendOnce(packet))
        {
            return true;
        }

        // Instead of sending this packet, the kernel may report that an earlier one was undeliverable. Then it is sent again.
        return TakeReports() && TrySendOnce(packet);
    }

    private bool TrySendOnce(ReadOnlySpan<byte> packet)
    {
        try
        {
            return _socket.SendTo(packet, SocketFlags.None, _target) == packet.Length;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    private void Receive()
    {
        var packet = new byte[ReceiveBytes];
        var datagram = new byte[ReceiveBytes];
        var source = SocketNames.Empty(_socket.AddressFamily);
        try
        {
            while (!_stopped)
            {
                if (TryReceive(packet, source, out var length))
                {
                    Take(packet.AsSpan(0, length), SocketNames.Read(source.Buffer.Span, _isIpv6), datagram);
                }
            }
        }
        catch (Exception exception)
        {
            // A bug. Other members will declare this node dead.
            LogFailed(exception);
        }
    }

    private bool TryReceive(byte[] packet, SocketAddress source, out int length)
    {
        length = 0;
        try
        {
            length = _socket.ReceiveFrom(packet, SocketFlags.None, source);
            return true;
        }
        catch (SocketException) when (!_stopped)
        {
            TakeReports();
            return false;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    private void Take(ReadOnlySpan<byte> packet, MemberAddress source, byte[] datagram)
    {
        var fault = _opener.Open(MeshLoop.Now(), _ring, source, packet, datagram, out var length);
        if (fault == PacketFault.None)
        {
            _metrics.Received(packet.Length);
            _events.DatagramReceived(source, datagram.AsSpan(0, length));
        }
        else
        {
            _metrics.Dropped(fault);
            if (fault == PacketFault.FormerProcess)
            {
                _events.FormerProcessHeard(PacketOpener.SenderOf(packet), source);
            }

            Warn(fault, source);
        }
    }

    /// <summary>Logs, at most once a minute, the faults that an operator can correct. The rest is only counted.</summary>
    private void Warn(PacketFault fault, MemberAddress source)
    {
        if (fault is not (PacketFault.UnknownKey or PacketFault.NotAuthentic or PacketFault.WrongCluster or PacketFault.PeerLimited or PacketFault.RateLimited))
        {
            return;
        }

        var now = MeshLoop.Now();
        if (_warned is not { } last || now - last > _warningPause)
        {
            _warned = now;
            LogDropped(source.ToString(), fault);
        }
    }

    /// <returns>Whether there were any reports.</returns>
    private bool TakeReports()
    {
        var any = false;
        while (!_stopped && UnreachableReports.TryTake(_socket, _isIpv6, out var address))
        {
            any = true;
            _metrics.Unreachable();
            _events.AddressUnreachable(address);
        }

        return any;
    }

    [LoggerMessage(2400, LogLevel.Critical, "Receiving membership over UDP has failed, and other members will declare this node dead. Restart it")]
    private partial void LogFailed(Exception exception);

    [LoggerMessage(2401, LogLevel.Warning, "Dropped a membership packet from {Address}: {Fault}. More like it are only counted for a minute (chirps_udp_packets_dropped_total)")]
    private partial void LogDropped(string address, PacketFault fault);
}

using System.Net;
using System.Net.Sockets;
using Chirps.Quic;
using Chirps.Quic.Io;
using Chirps.Quic.Native;

namespace Chirps.Tests.Quic;

/// <summary>Groups of packets that the kernel refuses to send.</summary>
[NeedsLinux]
public sealed unsafe class UdpSocketTests : IDisposable
{
    private const int PacketBytes = 100;

    private readonly EndpointCounters _counters = new();
    private readonly UdpSocket _socket;
    private readonly Socket _receiver = new(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp);

    public UdpSocketTests()
    {
        _socket = new UdpSocket(new IPEndPoint(IPAddress.IPv6Any, 0), _counters, segmentation: true);
        _receiver.Bind(new IPEndPoint(IPAddress.IPv6Loopback, 0));
        _receiver.ReceiveTimeout = 5000;
    }

    public void Dispose()
    {
        _socket.Dispose();
        _receiver.Dispose();
    }

    [Fact]
    public void An_unreachable_address_does_not_affect_packets_to_others()
    {
        Send(from: IPAddress.Parse("2001:db8::1"), packets: 4);
        Assert.Equal(4, Unsent);
        var before = Calls;

        Send(from: IPAddress.IPv6Loopback, packets: 4);

        Assert.Equal(1, Calls - before);
        Assert.Equal(4, Unsent);
        Assert.Equal(PacketBytes, _receiver.Receive(new byte[2000]));
    }

    [Fact]
    public void A_group_has_no_more_packets_than_every_kernel_accepts()
    {
        Send(from: IPAddress.IPv6Loopback, packets: 65);

        Assert.Equal((2, 0), (Calls, Unsent));
    }

    private long Calls => _counters.Snapshot().SendCalls;

    private long Unsent => _counters.Snapshot().PacketsUnsent;

    private void Send(IPAddress from, int packets)
    {
        var local = stackalloc byte[SocketAddressBytes.SizeMax];
        var remote = stackalloc byte[SocketAddressBytes.SizeMax];
        NgPath path = default;
        path.Local.Address = local;
        path.Local.Length = SocketAddressBytes.Write(new IPEndPoint(from, _socket.LocalEndPoint.Port), local);
        path.Remote.Address = remote;
        path.Remote.Length = SocketAddressBytes.Write((IPEndPoint)_receiver.LocalEndPoint!, remote);
        fixed (byte* data = new byte[packets * PacketBytes])
        {
            _socket.Send(path, data, packets * PacketBytes, PacketBytes, ecn: 0);
        }
    }
}

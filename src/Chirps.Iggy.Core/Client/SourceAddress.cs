using System.Net;
using System.Net.Sockets;

namespace Chirps.Iggy.Client;

/// <summary>The local address of a TCP connection. If the machine loses it, the system reports no error, and the connection stays silent.</summary>
internal sealed record SourceAddress(IPAddress Address)
{
    /// <summary>How often it is checked while the server is silent.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    /// <returns><see langword="null"/> on loopback, which needs no checks.</returns>
    public static SourceAddress? Of(Socket socket) => (socket.LocalEndPoint as IPEndPoint)?.Address is { } address && !IPAddress.IsLoopback(address)
        ? new SourceAddress(Unmapped(address))
        : null;

    public bool IsGone()
    {
        try
        {
            using var probe = new Socket(Address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            probe.Bind(new IPEndPoint(Address, 0));
            return false;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.AddressNotAvailable;
        }
    }

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}

using System.Net;
using System.Net.Sockets;

namespace Chirps.Node;

/// <summary>Asks the routing table of this machine for source addresses. Sends no packet.</summary>
internal static class DefaultRoute
{
    // Addresses for documentation (RFC 5737, RFC 3849). No network uses them, so only the default route covers them.
    private static readonly IPEndPoint _outsideV4 = IPEndPoint.Parse("203.0.113.1:9");
    private static readonly IPEndPoint _outsideV6 = IPEndPoint.Parse("[2001:db8:ffff::1]:9");

    /// <summary>Returns the source address of the default route; <see langword="null"/> if this family has none.</summary>
    public static IPAddress? Source(AddressFamily family) => SourceFor(family == AddressFamily.InterNetworkV6 ? _outsideV6 : _outsideV4);

    /// <exception cref="MeshConfigurationException">This family has no default route.</exception>
    public static IPAddress RequireSource(AddressFamily family) => Source(family) ?? throw new MeshConfigurationException(
        "Chirps:Mesh:AdvertiseAddress", "is required, because this machine has no default route: set the ip at which other nodes reach this one");

    /// <summary>Returns the local address from which packets to an endpoint leave; <see langword="null"/> without a route.</summary>
    public static IPAddress? SourceFor(IPEndPoint other)
    {
        try
        {
            using var socket = new Socket(other.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(other); // sends nothing: the system only picks the route
            return ((IPEndPoint)socket.LocalEndPoint!).Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}

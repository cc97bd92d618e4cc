using System.Net;
using System.Net.Sockets;

namespace Chirps.Node;

/// <summary>The address at which a node listens.</summary>
internal static class ListenAddress
{
    /// <summary>How many ports after the default one are tried: more than the number of nodes on one machine.</summary>
    private const int PortsTried = 100;

    /// <summary>How often a configured port is tried. After a restart within the process, a child process that is just starting can still have the former socket.</summary>
    private const int Attempts = 10;

    private static readonly TimeSpan _attemptPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns the configured address.</summary>
    public static IPEndPoint Of(MeshOptions options) => Endpoints.TryParse(options.Mesh.ListenAddress, out var listen)
        ? listen
        : throw new MeshConfigurationException("Chirps:Mesh:ListenAddress", $"'{options.Mesh.ListenAddress}' is not an address");

    /// <summary>Opens the mesh socket. If no port is configured and the default one is in use, for example by another node on this machine, takes the next free one.</summary>
    public static T Bind<T>(MeshOptions options, Func<IPEndPoint, T> open)
    {
        var usual = Of(options);
        for (var (port, attempt) = (usual.Port, 1); ; attempt++)
        {
            try
            {
                return open(new IPEndPoint(usual.Address, port));
            }
            catch (SocketException exception) when (exception.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AddressNotAvailable
                && !options.Mesh.HasListenAddress && port < usual.Port + PortsTried)
            {
                // System.Net.Quic reports a port in use as "address not available".
                port++;
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse && attempt < Attempts)
            {
                Thread.Sleep(_attemptPause);
            }
        }
    }
}

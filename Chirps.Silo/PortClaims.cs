using System.Net;
using System.Net.Sockets;
using Chirps.Node;

namespace Chirps.Silo;

/// <summary>
/// Selects the TCP ports of the process: configured ones, else the defaults, else the next free ones. Orleans binds its ports in a way
/// that lets a second silo bind the same ones without an error, so they are checked and claimed first.
/// </summary>
internal sealed class PortClaims : IDisposable
{
    /// <summary>Number of ports that are tried after the default one; more than the nodes of one machine.</summary>
    private const int PortsTried = 100;

    private readonly List<Socket> _claims = [];
    private bool _hasMoved;

    private PortClaims(SiloOptions options)
    {
        var (http, silo, gateway) = options.IsSet;
        try
        {
            options.SiloPort = Choose($"{MeshOptions.Section}:{SiloOptions.Name}:{nameof(SiloOptions.SiloPort)}", IPAddress.Loopback, options.SiloPort, silo);
            if (options.GatewayPort != 0)
            {
                options.GatewayPort = Choose($"{MeshOptions.Section}:{SiloOptions.Name}:{nameof(SiloOptions.GatewayPort)}", IPAddress.Loopback, options.GatewayPort, gateway);
            }

            var usual = IPEndPoint.Parse(options.HttpAddress);
            if (http)
            {
                CheckHttp(usual);
            }
            else
            {
                options.HttpAddress = new IPEndPoint(usual.Address, Choose("", usual.Address, usual.Port, isSet: false)).ToString();
            }
        }
        catch
        {
            Dispose();
            throw;
        }

        if (_hasMoved)
        {
            var andGateway = options.GatewayPort == 0 ? "" : $" and {options.GatewayPort}";
            var rest = http ? "." : $", {options.HttpAddress} for HTTP. For commands: --node {options.HttpAddress}";
            Notice = $"The default ports are in use, perhaps by another node. This node uses {options.SiloPort}{andGateway} for Orleans{rest}";
        }
    }

    /// <summary>A notice for the user if a default port was in use and another one was selected; else <see langword="null"/>.</summary>
    public string? Notice { get; }

    /// <summary>Selects free ports and writes them into the options. Other nodes cannot take them until this object is disposed.</summary>
    /// <exception cref="MeshConfigurationException">A configured port is in use, or the HTTP address cannot be used.</exception>
    public static PortClaims Take(SiloOptions options) => new(options);

    public void Dispose() => _claims.ForEach(claim => claim.Dispose());

    /// <summary>Checks a configured HTTP address now, so that an error appears before the node joins the mesh.</summary>
    private static void CheckHttp(IPEndPoint address)
    {
        try
        {
            using var probe = new TcpListener(address);
            probe.Start();
        }
        catch (SocketException exception)
        {
            throw new MeshConfigurationException(
                $"{MeshOptions.Section}:{SiloOptions.Name}:{nameof(SiloOptions.HttpAddress)}",
                $"cannot listen on {address}: {exception.Message} (another address: --http 127.0.0.1:8081)");
        }
    }

    private int Choose(string key, IPAddress address, int usual, bool isSet)
    {
        for (var port = usual; port <= Math.Min(usual + PortsTried, IPEndPoint.MaxPort); port++)
        {
            if (TryClaim(address, port))
            {
                _hasMoved |= port != usual;
                return port;
            }

            if (isSet)
            {
                throw new MeshConfigurationException(key, $"port {port} is in use by another process; set another port, or remove the setting to use a free one");
            }
        }

        return usual;
    }

    /// <summary>Claims a port. Returns <see langword="false"/> if a process listens on it, or if a starting node has claimed it.</summary>
    private bool TryClaim(IPAddress address, int port)
    {
        Socket? claim = null;
        try
        {
            if (OperatingSystem.IsLinux())
            {
                // An abstract socket: like a port, it belongs to the network namespace and vanishes with the process. It marks the port as taken for
                // nodes that start between this check and the moment when the port is bound.
                claim = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
                claim.Bind(new UnixDomainSocketEndPoint($"\0chirps-port-{port}"));
            }

            using var probe = new TcpListener(address, port);
            probe.Start();
        }
        catch (SocketException)
        {
            claim?.Dispose();
            return false;
        }

        if (claim is not null)
        {
            _claims.Add(claim);
        }

        return true;
    }
}

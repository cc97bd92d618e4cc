using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Chirps;

/// <summary>Sends HTTP requests to other nodes by name.</summary>
public static class MeshHttp
{
    /// <summary>Less than the 1,000 streams that a node accepts for one service, so that a burst of HTTP/1.1 leaves room for HTTP/2 and for other handlers.</summary>
    private const int ConnectionsMax = 900;

    /// <summary>Short, because an idle connection holds one of those places, and a new one costs only a round trip.</summary>
    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The pause before a node without room is asked again.</summary>
    private static readonly TimeSpan _retryPause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Creates a handler for <see cref="HttpClient"/>, gRPC and SignalR.
    /// A request to <c>http://node-2/version</c> or <c>https://node-2/version</c> goes to node-2 over an encrypted byte stream of the mesh.
    /// Reuse the handler for all nodes: it pools connections. A request for which a node has no room waits until it is canceled.
    /// </summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="service">The service name on which the nodes accept HTTP.</param>
    public static SocketsHttpHandler CreateHandler(this IMesh mesh, string service)
    {
        ArgumentNullException.ThrowIfNull(mesh);
        ArgumentException.ThrowIfNullOrEmpty(service);
        return new SocketsHttpHandler
        {
            UseProxy = false,
            MaxConnectionsPerServer = ConnectionsMax,
            PooledConnectionIdleTimeout = _idleTimeout,
            SslOptions = InnerTls(),
            ConnectCallback = (context, stop) => ConnectAsync(mesh, FindNode(mesh.Members, context.DnsEndPoint.Host), service, stop),
        };
    }

    /// <summary>Finds the member that the host of a URI names. <see cref="Uri"/> normalizes hosts: <c>Node-2</c> becomes <c>node-2</c>, and <c>7</c> becomes <c>0.0.0.7</c>.</summary>
    /// <exception cref="MeshStreamException">No member matches, or more than one.</exception>
    internal static NodeId FindNode(IEnumerable<MemberInfo> members, string host)
    {
        var found = members.Where(member => string.Equals(HostOf(member.Id), host, StringComparison.OrdinalIgnoreCase)).Select(static member => member.Id).Take(2).ToArray();
        return found.Length switch
        {
            1 => found[0],
            0 => throw new MeshStreamException($"No node of this mesh is named '{host}'.", MeshStreamFailure.UnknownNode),
            _ => throw new MeshStreamException($"The host '{host}' matches both {found[0]} and {found[1]}. Use OpenStreamAsync, or rename one of the nodes.", MeshStreamFailure.UnknownNode),
        };
    }

    /// <summary>Returns a node's name as <see cref="Uri"/> normalizes it; <see langword="null"/> if the name is not valid in a URI.</summary>
    internal static string? HostOf(NodeId node) => Uri.TryCreate($"http://{node}/", UriKind.Absolute, out var uri) ? uri.IdnHost : null;

    private static async ValueTask<Stream> ConnectAsync(IMesh mesh, NodeId node, string service, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await mesh.OpenStreamAsync(node, service, cancellationToken).ConfigureAwait(false);
            }
            catch (MeshStreamException exception) when (exception.Failure is MeshStreamFailure.TooMany or MeshStreamFailure.Busy)
            {
                await Task.Delay(_retryPause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>For an https URI, <see cref="SocketsHttpHandler"/> always runs TLS, here inside the stream.</summary>
    [SuppressMessage("Security", "CA5359", Justification = "The handler connects only over streams of the mesh, whose mutual TLS has proved the node.")]
    private static SslClientAuthenticationOptions InnerTls() => new()
    {
        RemoteCertificateValidationCallback = static (_, _, _, _) => true,

        // The chain is built although its result is ignored. It must neither load the system's authorities nor download anything.
        CertificateChainPolicy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck },
    };
}

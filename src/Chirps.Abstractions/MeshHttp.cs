namespace Chirps;

/// <summary>Sends HTTP requests to other nodes by name.</summary>
public static class MeshHttp
{
    /// <summary>
    /// Creates a handler for <see cref="HttpClient"/>, gRPC and SignalR. A request to <c>http://node-2/version</c> goes to node-2 over an encrypted byte stream of the mesh. Reuse the handler for all nodes:
    /// it pools connections.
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
            ConnectCallback = async (context, stop) => await mesh.OpenStreamAsync(FindNode(mesh.Members, context.DnsEndPoint.Host), service, stop).ConfigureAwait(false),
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
}

using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Chirps.Node.Credentials;

namespace Chirps.Iggy.Hosting;

/// <summary>Shares the TCP port of the mesh: only one port to open in a firewall, which stays the same after a restart.</summary>
internal sealed class MeshPort : IServerPort
{
    /// <summary>Maximum number of connections waiting to be accepted, like the backlog of a listening socket.</summary>
    private const int Backlog = 512;

    /// <summary>The first bytes of all protocols except those of the mesh. Only TLS can succeed, but the server logs the clients that it refuses.</summary>
    private static readonly byte[] _firstBytes = [.. Enumerable.Range(0, 256).Select(static first => (byte)first).Where(static first => first != InvitationProtocol.Preamble[0])];

    private readonly INodeContext _node;
    private readonly Channel<Socket> _waiting = Channel.CreateBounded<Socket>(new BoundedChannelOptions(Backlog) { SingleReader = true });

    private MeshPort(INodeContext node) => _node = node;

    public IPEndPoint LocalEndPoint => _node.LocalEndPoint;

    /// <returns><see langword="null"/> if the mesh has no TCP port.</returns>
    public static MeshPort? TryOpen(INodeContext node)
    {
        var port = new MeshPort(node);
        return Array.TrueForAll(_firstBytes, first => node.TryShareTcpPort(first, port.Take)) ? port : null;
    }

    public ValueTask<Socket> AcceptAsync(CancellationToken cancellationToken) => _waiting.Reader.ReadAsync(cancellationToken);

    public void Dispose()
    {
        Array.ForEach(_firstBytes, first => _node.TryShareTcpPort(first, null));
        _waiting.Writer.Complete();
        while (_waiting.Reader.TryRead(out var socket))
        {
            socket.Dispose();
        }
    }

    private void Take(Socket socket)
    {
        if (!_waiting.Writer.TryWrite(socket))
        {
            socket.Dispose();
        }
    }
}

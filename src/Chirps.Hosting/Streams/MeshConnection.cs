using Chirps.Node.Streams;
using Microsoft.AspNetCore.Connections;

namespace Chirps.Hosting.Streams;

/// <summary>Adapts a mesh stream to a connection of ASP.NET Core.</summary>
internal sealed class MeshConnection : DefaultConnectionContext, IMeshCallerFeature
{
    private readonly NodeStream _stream;

    public MeshConnection(NodeStream stream)
        : base(Guid.NewGuid().ToString("N"))
    {
        _stream = stream;
        Transport = stream;
        ConnectionClosed = stream.Ended;
        RemoteEndPoint = stream.RemoteEndPoint;
        Node = stream.Peer.ToNodeId();
        Features.Set<IMeshCallerFeature>(this);
    }

    public NodeId Node { get; }

    public override void Abort(ConnectionAbortedException abortReason) => _stream.Close(StreamFailure.Closed);

    public override ValueTask DisposeAsync()
    {
        _stream.Dispose();
        return base.DisposeAsync();
    }
}

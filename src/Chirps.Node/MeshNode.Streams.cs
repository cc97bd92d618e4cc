using Chirps.Node.Streams;
using Chirps.Quic;

namespace Chirps.Node;

/// <content>Byte streams between nodes.</content>
public sealed partial class MeshNode
{
    /// <summary>The byte streams between this node and others.</summary>
    internal NodeStreams Streams { get; }

    /// <summary>Called on the transport's thread when a peer wants to open the first stream.</summary>
    private void StartStreams()
    {
        if (_connections.WaitForStart())
        {
            Streams.Start();
        }
    }

    /// <summary>Opens a second endpoint on the node's port; <see langword="null"/> if the provider cannot share it.</summary>
    private ITransportEndpoint? OpenStreamEndpoint(ITransportHandler handler, Func<QuicEndpointOptions, QuicEndpointOptions> configure)
        => _endpoint.OpenBeside(configure(TransportOptions(_options, _claim.Self, Certificates.Material, _endpoint.LocalEndPoint)), handler);
}

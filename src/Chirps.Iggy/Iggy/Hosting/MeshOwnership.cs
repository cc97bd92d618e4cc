using System.Security.Cryptography.X509Certificates;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Protocol;
using Chirps.Quic;

namespace Chirps.Iggy.Hosting;

/// <summary>The rules of a mesh: certificates name nodes, and each node owns its inbox and its places in the channels.</summary>
internal sealed class MeshOwnership(string host) : IOwnership
{
    public string? NodeOf(X509Certificate? certificate) => StreamTls.NodeOf(certificate);

    public string? OwnerOf(string topic) => DurableChannels.NodeOf(topic)?.ToString();

    public string? OwnerOf(IggyConsumer consumer) => DurableChannels.NodeOfReader(consumer.Id.Name);

    public bool IsHost(string node) => node == host;
}

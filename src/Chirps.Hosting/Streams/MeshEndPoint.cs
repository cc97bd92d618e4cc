using System.Net;

namespace Chirps.Hosting.Streams;

/// <summary>The Kestrel endpoint for a service name on which the node accepts HTTP.</summary>
internal sealed class MeshEndPoint(string service) : EndPoint
{
    public string Service => service;

    public override string ToString() => $"mesh:{service}";
}

using System.Net;

namespace Chirps.Quic;

/// <summary>Additional names in a node's certificate, for other uses of the same certificate. The mesh ignores them.</summary>
/// <param name="Dns">DNS names, ASCII.</param>
/// <param name="Addresses">IP addresses.</param>
public sealed record ExtraNames(IReadOnlyList<string> Dns, IReadOnlyList<IPAddress> Addresses)
{
    /// <summary>No additional names.</summary>
    public static ExtraNames None { get; } = new([], []);
}

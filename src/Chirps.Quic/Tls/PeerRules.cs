using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic;

/// <summary>Decides which identities are accepted. The rules are the same for every provider.</summary>
internal static class PeerRules
{
    /// <summary>Checks the identity in a valid certificate.</summary>
    /// <param name="peer">The identity in the certificate.</param>
    /// <param name="own">This node's identity; the peer must belong to the same cluster.</param>
    /// <param name="expectedNode">The node that the certificate must name, or null for any.</param>
    public static PeerVerdict Judge(TransportIdentity peer, TransportIdentity own, string? expectedNode)
    {
        if (!string.Equals(peer.Cluster, own.Cluster, StringComparison.Ordinal))
        {
            return new PeerVerdict(PeerRefusal.WrongCluster, peer, $"{peer} is not of the cluster '{own.Cluster}'");
        }

        return expectedNode != null && !string.Equals(peer.Node, expectedNode, StringComparison.Ordinal)
            ? new PeerVerdict(PeerRefusal.WrongNode, peer, $"{peer} is not the expected node '{expectedNode}'")
            : new PeerVerdict(PeerRefusal.None, peer, string.Empty);
    }

    /// <summary>Checks whether a valid certificate was revoked.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="peer">The identity in the certificate.</param>
    /// <param name="revoked">See <see cref="TlsMaterial.Revoked"/>.</param>
    /// <returns>The refusal; <see langword="null"/> if it was not.</returns>
    public static PeerVerdict? JudgeRevocation(X509Certificate2 certificate, TransportIdentity peer, IReadOnlyDictionary<string, DateTimeOffset> revoked)
        => revoked.TryGetValue(peer.Node, out var since) && certificate.NotBefore.ToUniversalTime() < since.UtcDateTime
            ? new PeerVerdict(PeerRefusal.Revoked, peer, $"certificates of {peer} from before {since:u} are revoked")
            : null;
}

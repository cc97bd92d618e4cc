using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>Short public names of the authorities of a node. Each is a hash of a public key, so it outlasts a renewal of the authority's certificate.</summary>
/// <param name="Issuers">Those above the node's certificate, as far as the node has them.</param>
/// <param name="Trusted">Those whose certificates it accepts.</param>
internal sealed record AuthorityIds(IReadOnlyList<string> Issuers, IReadOnlyList<string> Trusted)
{
    private const int IdBytes = 8;

    public static AuthorityIds Of(TlsMaterial material)
    {
        var chain = CertificateText.Split(material.CertificatePem);
        var trusted = CertificateText.Split(material.AuthorityPem);
        var issuers = CertificateText.IssuersOf(chain[0], [.. chain.Skip(1), .. trusted]);
        return new AuthorityIds([.. issuers.Select(IdOf)], [.. trusted.Select(IdOf)]);
    }

    private static string IdOf(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return Convert.ToHexStringLower(SHA256.HashData(certificate.GetPublicKey()).AsSpan(0, IdBytes));
    }
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>Functions for certificates in PEM text.</summary>
internal static class CertificateText
{
    /// <summary>Returns each certificate in a text as its own text. Empty if there is none, or the text cannot be parsed.</summary>
    public static IReadOnlyList<string> Split(string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
            return [.. certificates.Select(certificate => certificate.ExportCertificatePem() + "\n")];
        }
        catch (CryptographicException)
        {
            return [];
        }
        finally
        {
            Dispose(certificates);
        }
    }

    /// <summary>Returns whether a private key belongs to a certificate.</summary>
    public static bool IsKeyOf(string keyPem, string certificatePem)
    {
        try
        {
            X509Certificate2.CreateFromPem(certificatePem, keyPem).Dispose();
            return true;
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Returns the validity period of the first certificate in a text.</summary>
    public static (DateTimeOffset From, DateTimeOffset Until) Validity(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return (new DateTimeOffset(certificate.NotBefore).ToUniversalTime(), new DateTimeOffset(certificate.NotAfter).ToUniversalTime());
    }

    /// <summary>Returns whether a certificate leads to one of the authorities that came with it, so that a peer with the same authorities would accept it.</summary>
    public static bool IsTrustedByItsOwn(TlsMaterial material, DateTimeOffset now)
    {
        var (presented, authorities) = (new X509Certificate2Collection(), new X509Certificate2Collection());
        presented.ImportFromPem(material.CertificatePem);
        authorities.ImportFromPem(material.AuthorityPem);
        try
        {
            return LeadsTo(presented, authorities, now);
        }
        finally
        {
            Dispose(presented);
            Dispose(authorities);
        }
    }

    /// <summary>Returns whether one certificate was signed by another one.</summary>
    public static bool IsIssuedBy(string certificatePem, string authorityPem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        using var authority = X509Certificate2.CreateFromPem(authorityPem);
        return LeadsTo([certificate], [authority], certificate.NotBefore);
    }

    /// <summary>Returns whether the first certificate leads to one of the authorities, possibly through the others.</summary>
    public static bool LeadsTo(X509Certificate2Collection presented, X509Certificate2Collection authorities, DateTimeOffset at)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(authorities);
        chain.ChainPolicy.ExtraStore.AddRange(presented);
        // Neither may open connections, because certificates of peers are examined here too.
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationTime = at.LocalDateTime;
        var leads = chain.Build(presented[0]);
        foreach (var element in chain.ChainElements)
        {
            element.Certificate.Dispose();
        }

        return leads;
    }

    public static void Dispose(X509Certificate2Collection certificates)
    {
        foreach (var certificate in certificates)
        {
            certificate.Dispose();
        }
    }
}

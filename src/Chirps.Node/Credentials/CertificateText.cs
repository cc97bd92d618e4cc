using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>Functions for certificates in PEM text.</summary>
internal static class CertificateText
{
    private const string EcdsaWithSha256 = "1.2.840.10045.4.3.2";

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

    /// <summary>Returns whether a text has certificates, and none is cut or unreadable, or is a root with a wrong signature. Parsers skip the former, and chains do not verify the latter.</summary>
    public static bool IsIntact(string pem)
    {
        var certificates = Split(pem);
        var isComplete = pem.AsSpan().Count("-----BEGIN CERTIFICATE") == certificates.Count && pem.AsSpan().Count("-----END CERTIFICATE") == certificates.Count;
        try
        {
            return certificates.Count > 0 && isComplete && certificates.All(NamesOneAlgorithm)
                && certificates.Where(IsRoot).Where(HasOwnAlgorithm).All(root => certificates.Any(signer => IsIssuedBy(root, signer)));
        }
        catch (Exception exception) when (IsCausedByContent(exception))
        {
            return false;
        }
    }

    /// <summary>Returns whether an exception is one with which .NET rejects a damaged certificate or key. A wrong bit in the name of a curve makes that "not supported".</summary>
    public static bool IsCausedByContent(Exception exception) => exception is CryptographicException or AsnContentException or ArgumentException or FormatException or NotSupportedException;

    /// <summary>Returns whether a private key belongs to a certificate.</summary>
    public static bool IsKeyOf(string keyPem, string certificatePem)
    {
        try
        {
            X509Certificate2.CreateFromPem(certificatePem, keyPem).Dispose();
            return true;
        }
        catch (Exception exception) when (IsCausedByContent(exception))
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

    /// <summary>Returns the SHA-256 of the first certificate in a text, in lower case.</summary>
    public static string FingerprintOf(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return Convert.ToHexStringLower(certificate.GetCertHash(HashAlgorithmName.SHA256));
    }

    /// <summary>Returns whether the first certificate in a text was signed by an authority itself.</summary>
    public static bool IsIssuedBy(string certificatePem, string authorityPem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        using var authority = X509Certificate2.CreateFromPem(authorityPem);
        if (certificate.Issuer != authority.Subject)
        {
            return false;
        }

        // What Chirps signs is checked directly, because building a chain first loads all authorities of the system.
        using var key = certificate.SignatureAlgorithm.Value == EcdsaWithSha256 ? authority.GetECDsaPublicKey() : null;
        if (key is not null)
        {
            var fields = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.BER).ReadSequence();
            var content = fields.ReadEncodedValue();
            fields.ReadEncodedValue(); // the algorithm
            return key.VerifyData(content.Span, fields.ReadBitString(out _), HashAlgorithmName.SHA256, DSASignatureFormat.Rfc3279DerSequence);
        }

        // An authority that was renewed with the same key may be younger than the certificate.
        var bothValid = certificate.NotBefore > authority.NotBefore ? certificate.NotBefore : authority.NotBefore;
        return new TlsMaterial(certificate.ExportCertificatePem(), "", authorityPem).IsTrustedAt(bothValid);
    }

    /// <summary>Returns the issuer of a certificate, then the issuer of that one, as far as they are among the candidates. Of equal issuers, the one that expires last counts.</summary>
    public static IReadOnlyList<string> IssuersOf(string certificatePem, IReadOnlyList<string> candidates)
    {
        List<string> issuers = [];
        var current = certificatePem;
        while (!IsRoot(current) && candidates.Except(issuers).Where(candidate => IsIssuedBy(current, candidate)).MaxBy(static issuer => Validity(issuer).Until) is { } next)
        {
            issuers.Add(next);
            current = next;
        }

        return issuers;
    }

    /// <summary>Returns a certificate followed by the intermediate authorities of its chain, which peers need if they trust only the root.</summary>
    public static string WithIntermediates(string certificatePem, IReadOnlyList<string> authorities)
    {
        var intermediates = IssuersOf(certificatePem, [.. authorities.Where(static authority => !IsRoot(authority))]);
        return intermediates.Count == 0 ? certificatePem : $"{certificatePem.Trim()}\n{string.Concat(intermediates)}";
    }

    public static void Dispose(X509Certificate2Collection certificates)
    {
        foreach (var certificate in certificates)
        {
            certificate.Dispose();
        }
    }

    /// <summary>The algorithm is named inside and outside of the signed part, and both must be equal (RFC 5280 section 4.1.1.2).</summary>
    private static bool NamesOneAlgorithm(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        var fields = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.BER).ReadSequence();
        var content = fields.ReadEncodedValue();
        return content.Span.IndexOf(fields.ReadSequence().ReadEncodedValue().Span) >= 0;
    }

    /// <summary>Whether a certificate has the kind of signature that Chirps creates, which <see cref="IsIssuedBy"/> verifies even for a root.</summary>
    private static bool HasOwnAlgorithm(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return certificate.SignatureAlgorithm.Value == EcdsaWithSha256;
    }

    private static bool IsRoot(string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return certificate.Subject == certificate.Issuer;
    }
}

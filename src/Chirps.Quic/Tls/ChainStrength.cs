using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic;

/// <summary>Finds keys and signatures with less than 112 bits of security. That is OpenSSL's security level 2, which the native library applies.</summary>
internal static class ChainStrength
{
    /// <summary>The description of a weak chain in messages.</summary>
    public const string Problem = "the chain has a SHA-1 signature or a short key; it needs SHA-256 or better, and RSA keys of at least 2,048 bits";

    private const int RsaBitsMin = 2048;
    private const int CurveBitsMin = 224;

    private const string Sha1 = "1.3.14.3.2.26";
    private const string RsaPss = "1.2.840.113549.1.1.10";
    private const string RsaWithMd5 = "1.2.840.113549.1.1.4";
    private const string RsaWithSha1 = "1.2.840.113549.1.1.5";
    private const string EcdsaWithSha1 = "1.2.840.10045.4.1";

    /// <summary>Returns whether a chain of these certificates may be weak, without building it.</summary>
    public static bool MayBeWeak(string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
            return certificates.Any(static certificate => HasShortKey(certificate) || HasWeakSignature(certificate));
        }
        catch (CryptographicException)
        {
            return true;
        }
        finally
        {
            foreach (var certificate in certificates)
            {
                certificate.Dispose();
            }
        }
    }

    public static bool HasShortKey(X509Certificate2 certificate)
    {
        using var rsa = certificate.PublicKey.GetRSAPublicKey();
        using var curve = certificate.PublicKey.GetECDsaPublicKey();
        return rsa is { KeySize: < RsaBitsMin } || curve is { KeySize: < CurveBitsMin };
    }

    public static bool HasWeakSignature(X509Certificate2 certificate) => certificate.SignatureAlgorithm.Value switch
    {
        RsaWithMd5 or RsaWithSha1 or EcdsaWithSha1 => true,
        RsaPss => PssHashOf(certificate) == Sha1,
        _ => false,
    };

    /// <summary>Reads the hash from the parameters of the signature. It is SHA-1 unless they name another one (RFC 4055 section 3.1).</summary>
    private static string PssHashOf(X509Certificate2 certificate)
    {
        var hashTag = new Asn1Tag(TagClass.ContextSpecific, 0, isConstructed: true);
        try
        {
            var fields = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.BER).ReadSequence();
            fields.ReadEncodedValue(); // the signed content
            var algorithm = fields.ReadSequence();
            algorithm.ReadObjectIdentifier();
            var parameters = algorithm.ReadSequence();
            return parameters.HasData && parameters.PeekTag() == hashTag ? parameters.ReadSequence(hashTag).ReadSequence().ReadObjectIdentifier() : Sha1;
        }
        catch (AsnContentException)
        {
            return Sha1;
        }
    }
}

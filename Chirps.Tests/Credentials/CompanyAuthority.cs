using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Tests.Credentials;

/// <summary>An authority that Chirps has not created: a root or an intermediate one, with any kind of key and signature.</summary>
internal sealed class CompanyAuthority
{
    private readonly X500DistinguishedName _name;
    private readonly AsymmetricAlgorithm _key;

    /// <param name="name">The common name.</param>
    /// <param name="issuer">The authority above it; <see langword="null"/> for a root.</param>
    /// <param name="key">Its key; by default on P-256.</param>
    /// <param name="sha1">Whether its own certificate is signed with SHA-1.</param>
    /// <param name="days">How long it is valid from now.</param>
    /// <param name="cluster">The only cluster that its name constraints permit; <see langword="null"/> for all.</param>
    public CompanyAuthority(string name, CompanyAuthority? issuer = null, AsymmetricAlgorithm? key = null, bool sha1 = false, double days = 3650, string? cluster = null)
    {
        (_name, _key) = (new X500DistinguishedName($"CN={name}"), key ?? ECDsa.Create(ECCurve.NamedCurves.nistP256));
        X509Extension[] extensions = [new X509BasicConstraintsExtension(true, false, 0, true), new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true)];
        Pem = (issuer ?? this).Sign(_name, _key, cluster is null ? extensions : [.. extensions, PermitOnly(cluster)], sha1, days);
    }

    public string Pem { get; }

    public string KeyPem => _key.ExportPkcs8PrivateKeyPem();

    /// <summary>Issues the certificate of a node, which trusts this authority alone.</summary>
    public TlsMaterial Issue(string cluster, string node, AsymmetricAlgorithm? key = null, bool sha1 = false, params X509Extension[] more)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddUri(new Uri($"chirps://{cluster}/{node}"));
        return new TlsMaterial(Sign(new X500DistinguishedName($"CN={node}"), key, [names.Build(), .. more], sha1, days: 30), key.ExportPkcs8PrivateKeyPem(), Pem);
    }

    /// <summary>RFC 5280, section 4.2.1.10.</summary>
    private static X509Extension PermitOnly(string host)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
        using (writer.PushSequence())
        {
            writer.WriteCharacterString(UniversalTagNumber.IA5String, host, new Asn1Tag(TagClass.ContextSpecific, 6));
        }

        return new X509Extension("2.5.29.30", writer.Encode(), critical: true);
    }

    private string Sign(X500DistinguishedName subject, AsymmetricAlgorithm key, X509Extension[] extensions, bool sha1, double days)
    {
        var request = new CertificateRequest(subject, new PublicKey(key), HashAlgorithmName.SHA256);
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        var usual = _key is RSA rsa ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1) : X509SignatureGenerator.CreateForECDsa((ECDsa)_key);
        var generator = sha1 ? new Sha1Generator((ECDsa)_key) : usual;
        using var certificate = request.Create(_name, generator, DateTimeOffset.UtcNow.AddDays(-100), DateTimeOffset.UtcNow.AddDays(days), [1, .. RandomNumberGenerator.GetBytes(8)]);
        return certificate.ExportCertificatePem() + "\n";
    }

    /// <summary>The generators of .NET refuse SHA-1.</summary>
    private sealed class Sha1Generator(ECDsa key) : X509SignatureGenerator
    {
        public override byte[] GetSignatureAlgorithmIdentifier(HashAlgorithmName hashAlgorithm)
        {
            var writer = new AsnWriter(AsnEncodingRules.DER);
            using (writer.PushSequence())
            {
                writer.WriteObjectIdentifier("1.2.840.10045.4.1");
            }

            return writer.Encode();
        }

        public override byte[] SignData(byte[] data, HashAlgorithmName hashAlgorithm) => key.SignData(data, HashAlgorithmName.SHA1, DSASignatureFormat.Rfc3279DerSequence);

        protected override PublicKey BuildPublicKey() => new(key);
    }
}

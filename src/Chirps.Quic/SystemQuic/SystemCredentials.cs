using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic.SystemQuic;

/// <summary>The credentials of handshakes until the next call of <see cref="ITransportEndpoint.ReplaceCredentials"/>. Immutable; any thread.</summary>
internal sealed class SystemCredentials
{
    /// <exception cref="TlsMaterialException">The material cannot be used.</exception>
    public SystemCredentials(TlsMaterial material)
    {
        try
        {
            var certificate = X509Certificate2.CreateFromPem(material.CertificatePem, material.KeyPem);
            if (OperatingSystem.IsWindows())
            {
                // Schannel cannot use a key that exists only in memory.
                certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
            }

            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(material.CertificatePem);
            chain.RemoveAt(0);
            ValidUntil = certificate.NotAfter.ToUniversalTime();
            Revoked = material.Revoked;
            // Offline: missing intermediate certificates are not downloaded.
            Context = SslStreamCertificateContext.Create(certificate, chain, offline: true);
            Authorities.ImportFromPem(material.AuthorityPem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new TlsMaterialException($"The certificate, its key or an authority cannot be used: {e.Message}", e);
        }

        if (Authorities.Count == 0)
        {
            throw new TlsMaterialException("authority: holds no certificate in PEM form.");
        }
    }

    /// <summary>Creates credentials from new material, for an endpoint that already has an identity.</summary>
    /// <exception cref="TlsMaterialException">The material cannot be used, or names another node.</exception>
    public static SystemCredentials Of(TlsMaterial material, TransportIdentity identity)
        => material.ReadIdentity() == identity ? new SystemCredentials(material) : throw new TlsMaterialException($"certificate: does not name {identity}.");

    /// <summary>Creates credentials when they are needed. After a failure, the next use tries again, because the process may only have lacked memory or descriptors.</summary>
    public static Lazy<SystemCredentials> OnFirstUse(TlsMaterial material) => new(() => new SystemCredentials(material), LazyThreadSafetyMode.PublicationOnly);

    /// <summary>This node's certificate with its key and chain.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <summary>The trusted authorities.</summary>
    public X509Certificate2Collection Authorities { get; } = [];

    /// <summary>See <see cref="TlsMaterial.Revoked"/>.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Revoked { get; }

    /// <summary>When this node's certificate expires.</summary>
    public DateTimeOffset ValidUntil { get; }
}

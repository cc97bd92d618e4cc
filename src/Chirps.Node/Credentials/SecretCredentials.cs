using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The certificates that a node signs for itself with <see cref="TlsOptions.CaSecret"/>. They exist only in memory, and are replaced when a third of their time is left.</summary>
internal sealed class SecretCredentials : ICredentialSource
{
    private const double RenewAt = 1.0 / 3;

    private readonly SigningAuthority _authority;
    private readonly TransportIdentity _identity;
    private readonly TimeSpan _lifetime;
    private readonly TimeProvider _clock;

    /// <exception cref="AuthorityException">A secret is damaged, or the first authority cannot sign.</exception>
    public SecretCredentials(TlsOptions tls, TransportIdentity identity, TimeProvider clock)
    {
        _authority = AuthoritySecret.Combine(tls.CaSecret);
        _identity = identity;
        _lifetime = tls.CertificateLifetime;
        _clock = clock;
        Material = Issue();
    }

    /// <summary>The credentials that were issued last.</summary>
    public TlsMaterial Material { get; private set; }

    public string Name => AuthoritySecret.Key;

    public IReadOnlyList<string> Directories => [];

    public CredentialSnapshot Snapshot()
    {
        try
        {
            if (IsRenewalDue())
            {
                Material = Issue();
            }
        }
        catch (AuthorityException exception)
        {
            return CredentialSnapshot.Failed($"{Name}: {exception.Message}");
        }

        var material = Material;
        return new CredentialSnapshot(CredentialSnapshot.FingerprintOf(material), () => material);
    }

    /// <summary>A certificate that ends with its authority is kept, because a new one would not last longer.</summary>
    private bool IsRenewalDue()
    {
        var until = CertificateText.Validity(Material.CertificatePem).Until;
        var endsWithAuthority = until >= CertificateText.Validity(_authority.Issuing.CertificatePem).Until;
        return !endsWithAuthority && until - _clock.GetUtcNow() < _lifetime * RenewAt;
    }

    private TlsMaterial Issue()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        try
        {
            var certificate = _authority.Issue(_identity, new PublicKey(key), _clock.GetUtcNow(), _lifetime, revoked: null);
            return new TlsMaterial(CertificateText.WithIntermediates(certificate, _authority.Trusted), key.ExportPkcs8PrivateKeyPem(), _authority.TrustedPem);
        }
        catch (Exception exception) when (CertificateText.IsCausedByContent(exception))
        {
            throw new AuthorityException($"the authority cannot sign: {exception.Message}");
        }
    }
}

using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The authority whose key a node has (<see cref="TlsOptions.CaKeyPath"/>). It issues certificates, and signs statements that every node can verify.</summary>
/// <param name="Issuing">The certificate and key of the authority.</param>
/// <param name="Trusted">All authorities that nodes are to trust, each as a separate PEM text.</param>
internal sealed record SigningAuthority(DevelopmentAuthority Issuing, IReadOnlyList<string> Trusted)
{
    private const int MarkBytes = 8;

    /// <summary>How far certificates are backdated, for nodes whose clocks are behind.</summary>
    public static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(5);

    /// <summary>The authorities that nodes receive.</summary>
    public string TrustedPem => string.Concat(Trusted);

    /// <summary>Lets members detect whether their certificate and authorities are still those that this authority issues: equal exactly when both are.</summary>
    public string Mark => MarkOf(Trusted, Issuing.CertificatePem);

    /// <summary>Returns the mark of a node's own certificate.</summary>
    public static string MarkOf(TlsMaterial material)
    {
        var trusted = CertificateText.Split(material.AuthorityPem);
        return MarkOf(trusted, trusted.FirstOrDefault(authority => CertificateText.IsIssuedBy(material.CertificatePem, authority)) ?? "");
    }

    /// <summary>Reads the files. They are small and rarely needed, so they are read each time, and changes take effect at once.</summary>
    /// <exception cref="AuthorityException">A file is missing, or the key belongs to none of the certificates.</exception>
    public static SigningAuthority Load(string keyPath, string authorityPath)
    {
        try
        {
            var trusted = CertificateText.Split(File.ReadAllText(authorityPath));
            return AuthorityFiles.Pair(trusted, keyPath) is { } issuing
                ? new SigningAuthority(issuing, trusted)
                : throw new AuthorityException($"{keyPath}: is missing, or is the key of none of the authorities in {authorityPath}");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new AuthorityException(exception.Message);
        }
    }

    /// <summary>Issues a certificate for a public key.</summary>
    /// <param name="identity">The node that it names.</param>
    /// <param name="key">The key.</param>
    /// <param name="now">The current time.</param>
    /// <param name="lifetime">How long it is valid from now, unless the authority expires earlier.</param>
    /// <param name="revoked">When certificates of this node were last revoked. The new one must be accepted, so it is not backdated beyond that time.</param>
    /// <exception cref="AuthorityException">The authority has expired.</exception>
    public string Issue(TransportIdentity identity, PublicKey key, DateTimeOffset now, TimeSpan lifetime, DateTimeOffset? revoked)
    {
        var until = CertificateText.Validity(Issuing.CertificatePem).Until;
        if (until <= now)
        {
            throw new AuthorityException($"the authority expired at {until:u}");
        }

        var from = now - ClockSkew;
        return DevelopmentCertificates.IssueNode(Issuing, identity.Cluster, identity.Node, key, revoked > from ? revoked.Value : from, now + lifetime);
    }

    /// <summary>Signs a statement.</summary>
    /// <param name="purpose">The kind of statement, so that a signature is valid for one kind only.</param>
    /// <param name="statement">The statement.</param>
    /// <returns>The signature as text.</returns>
    public string Sign(string purpose, string statement)
    {
        using var own = X509Certificate2.CreateFromPem(Issuing.CertificatePem, Issuing.KeyPem);
        using var curve = own.GetECDsaPrivateKey();
        using var rsa = own.GetRSAPrivateKey();
        var data = AuthorityKeys.Data(purpose, statement);
        return Base64Url.EncodeToString(curve?.SignData(data, HashAlgorithmName.SHA256) ?? rsa!.SignData(data, HashAlgorithmName.SHA256, RSASignaturePadding.Pss));
    }

    /// <summary>Returns whether one of the authorities has signed a statement.</summary>
    public static bool IsSigned(IEnumerable<string> authorities, string purpose, string statement, string signature)
    {
        using var keys = new AuthorityKeys(authorities);
        return keys.HasSigned(purpose, statement, signature);
    }

    /// <summary>Keeps the private key out of logs.</summary>
    public override string ToString() => nameof(SigningAuthority);

    private static string MarkOf(IReadOnlyList<string> trusted, string issuing)
        => Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes(string.Concat(trusted) + issuing)).AsSpan(0, MarkBytes));
}

using System.Collections.ObjectModel;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chirps.Quic;

/// <summary>The certificate, private key and trusted authorities of a node for mutual TLS, as PEM text.</summary>
/// <param name="CertificatePem">The node's certificate, followed by intermediate ones if there are any.</param>
/// <param name="KeyPem">Its unencrypted private key.</param>
/// <param name="AuthorityPem">The authorities whose nodes are trusted.</param>
public sealed record TlsMaterial(string CertificatePem, string KeyPem, string AuthorityPem)
{
    /// <summary>Revoked certificates, by node: those that became valid before the given time are refused, although an authority issued them.</summary>
    /// <remarks>By time rather than serial number, because someone who stole the key may have renewed the certificate since.</remarks>
    public IReadOnlyDictionary<string, DateTimeOffset> Revoked { get; init; } = ReadOnlyDictionary<string, DateTimeOffset>.Empty;

    /// <summary>Reads the three files, and checks that a node can use them now.</summary>
    /// <exception cref="TlsMaterialException">A file cannot be read, or <see cref="Check"/> fails. The message names the path.</exception>
    public static TlsMaterial Load(string certificatePath, string keyPath, string authorityPath)
    {
        var material = new TlsMaterial(Read(certificatePath), Read(keyPath), Read(authorityPath));
        material.Check(certificatePath, keyPath, authorityPath, DateTimeOffset.UtcNow);
        return material;
    }

    /// <summary>Checks that a node can use the three parts.</summary>
    /// <param name="certificatePath">The name of the certificate in messages.</param>
    /// <param name="keyPath">The name of the key in messages.</param>
    /// <param name="authorityPath">The name of the authorities in messages.</param>
    /// <param name="now">The time at which the certificate must be valid.</param>
    /// <exception cref="TlsMaterialException">A part cannot be parsed or is cut off, the key does not belong to the certificate,
    /// the certificate has expired or is not valid yet, its chain is <see cref="PeerRefusal.WeakCertificate">weak</see>, or it
    /// names no <c>chirps://cluster/node</c>. The message names the path.</exception>
    public void Check(string certificatePath, string keyPath, string authorityPath, DateTimeOffset now)
    {
        CheckWhole(CertificatePem, certificatePath);
        CheckWhole(KeyPem, keyPath);
        CheckWhole(AuthorityPem, authorityPath);
        using (var certificate = ParseCertificate(CertificatePem, certificatePath))
        {
            CheckKey(this, certificatePath, keyPath);
            CheckTime(certificate, certificatePath, now);
            if (!CertificateIdentity.TryRead(certificate, out _, out var problem))
            {
                throw new TlsMaterialException($"{certificatePath}: {problem}");
            }
        }

        CheckAuthorities(AuthorityPem, authorityPath);

        // Building a chain loads all authorities of the system, although none of them is used. That takes a tenth of a second.
        if (ChainStrength.MayBeWeak($"{CertificatePem}\n{AuthorityPem}") && ProblemsAt(now).HasFlag(ChainProblems.Weak))
        {
            throw new TlsMaterialException($"{certificatePath}: {ChainStrength.Problem}.");
        }
    }

    /// <summary>Returns whether the certificate leads to one of the authorities, which may be an intermediate one, and the whole chain is valid at a time.</summary>
    public bool IsTrustedAt(DateTimeOffset time) => (ProblemsAt(time) & (ChainProblems.Untrusted | ChainProblems.Expired | ChainProblems.NotYetValid)) == 0;

    /// <summary>Returns the name of the type, to keep the private key out of logs.</summary>
    public override string ToString() => nameof(TlsMaterial);

    /// <summary>Returns the identity in the certificate.</summary>
    /// <exception cref="TlsMaterialException">The certificate cannot be parsed, or names no identity.</exception>
    public TransportIdentity ReadIdentity()
    {
        using var certificate = ParseCertificate(CertificatePem, "certificate");
        return CertificateIdentity.TryRead(certificate, out var identity, out var problem)
            ? identity
            : throw new TlsMaterialException($"certificate: {problem}");
    }

    /// <summary>Returns when the node's certificate expires.</summary>
    /// <exception cref="TlsMaterialException">The certificate cannot be parsed.</exception>
    internal DateTimeOffset ReadNotAfter()
    {
        using var certificate = ParseCertificate(CertificatePem, "certificate");
        return certificate.NotAfter;
    }

    private ChainProblems ProblemsAt(DateTimeOffset time)
    {
        try
        {
            return ChainVerifier.ProblemsOf(this, time);
        }
        catch (CryptographicException)
        {
            return ChainProblems.Untrusted;
        }
    }

    private static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new TlsMaterialException($"{path}: cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Detects a file that is still being written: the parser ignores a PEM block without an end.</summary>
    private static void CheckWhole(string pem, string path)
    {
        if (pem.AsSpan().Count("-----BEGIN ") != pem.AsSpan().Count("-----END "))
        {
            throw new TlsMaterialException($"{path}: ends in the middle of a PEM block.");
        }
    }

    private static X509Certificate2 ParseCertificate(string pem, string path)
    {
        try
        {
            return X509Certificate2.CreateFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new TlsMaterialException($"{path}: holds no certificate in PEM form: {e.Message}", e);
        }
    }

    private static void CheckKey(TlsMaterial material, string certificatePath, string keyPath)
    {
        try
        {
            X509Certificate2.CreateFromPem(material.CertificatePem, material.KeyPem).Dispose();
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new TlsMaterialException($"{keyPath}: holds no unencrypted private key of the certificate {certificatePath}: {e.Message}", e);
        }
    }

    private static void CheckTime(X509Certificate2 certificate, string path, DateTimeOffset now)
    {
        if (new DateTimeOffset(certificate.NotAfter) < now)
        {
            throw new TlsMaterialException($"{path}: expired at {certificate.NotAfter.ToUniversalTime():u}.");
        }

        if (new DateTimeOffset(certificate.NotBefore) > now)
        {
            throw new TlsMaterialException($"{path}: is not valid before {certificate.NotBefore.ToUniversalTime():u}.");
        }
    }

    private static void CheckAuthorities(string pem, string path)
    {
        var authorities = new X509Certificate2Collection();
        try
        {
            authorities.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new TlsMaterialException($"{path}: cannot be parsed: {e.Message}", e);
        }

        var count = authorities.Count;
        foreach (var authority in authorities)
        {
            authority.Dispose();
        }

        if (count == 0)
        {
            throw new TlsMaterialException($"{path}: holds no certificate in PEM form.");
        }
    }
}

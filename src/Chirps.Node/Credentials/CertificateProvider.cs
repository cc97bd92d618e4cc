using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Decides whether the stored certificate of a node can be used, and otherwise obtains one: with the authority's key, or with the invitation. A node that starts
/// and one that runs both use it, so that neither repairs more than the other.
/// </summary>
internal sealed class CertificateProvider(MeshOptions options, MemberId self, TimeProvider clock, ILogger logger)
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    private readonly TlsOptions _tls = options.Tls;
    private readonly TransportIdentity _identity = new(options.Mesh.Cluster, self.ToString());

    /// <summary>The file of the certificate.</summary>
    public string Path { get; } = StoredCredentials.PathOf(options.Mesh.DataDirectory, self.ToString());

    /// <summary>Whether the node has the authority's key.</summary>
    public bool SignsItself => _tls.CaKeyPath.Length > 0;

    /// <summary>The member from which <see cref="LoadAsync"/> has obtained the certificate; <see langword="null"/> if it needed none.</summary>
    public SignerContact? Signer { get; private set; }

    private string InvitationKey => _tls.InvitationPath.Length > 0 ? "Chirps:Tls:InvitationPath" : "Chirps:Tls:Invitation";

    /// <summary>Returns the credentials with which the node starts. Waits until there are some: when all nodes start at once, the one that signs may be the last.</summary>
    /// <exception cref="MeshConfigurationException">The invitation is missing or invalid, or was refused.</exception>
    /// <exception cref="OperationCanceledException">The start was canceled.</exception>
    public async Task<StoredFile> LoadAsync(CancellationToken cancellationToken)
    {
        var stored = StoredCredentials.Read(Path);
        var revoked = stored is null ? null : ReadRevocation(stored.Authorities);
        var problem = stored is null ? "this node has no certificate" : ProblemOf(stored, revoked);
        if (problem is null)
        {
            stored!.Material.Check(Path, Path, Path, stored.Lifetime.From);
            return stored;
        }

        // A damaged file stays until it is replaced: without it, a node whose invitation was removed would take a development certificate.
        if (stored is null && File.Exists(Path))
        {
            DamagedFile.Report(logger, StoredCredentials.DamageOf(Path));
            problem = $"{Path}: is damaged";
        }

        if (SignsItself)
        {
            return SignOwn(stored);
        }

        using var client = CreateClient();
        while (true)
        {
            // The invitation is read for each attempt, because its file may be corrected while the node waits.
            if (await client.TryJoinAsync(InvitationFor(stored, revoked, problem), cancellationToken).ConfigureAwait(false) is { } material)
            {
                Signer = client.Signer;
                return Store(material, stored);
            }

            await Task.Delay(_retryPause, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns why a stored certificate cannot be used; <see langword="null"/> if it can.</summary>
    /// <param name="stored">The stored certificate.</param>
    /// <param name="revoked">When the certificates of this node were last revoked.</param>
    public string? ProblemOf(StoredFile stored, DateTimeOffset? revoked)
    {
        var identity = stored.Material.ReadIdentity();
        if (identity != _identity)
        {
            return $"{Path}: is the certificate of {identity}, not of {_identity}";
        }

        if (IsAuthorityReplaced(stored))
        {
            return $"{Path}: its authority was replaced";
        }

        if (stored.Lifetime.Until <= clock.GetUtcNow())
        {
            return $"{Path}: the certificate of this node expired at {stored.Lifetime.Until:u}, while it could not be renewed";
        }

        return IsRevoked(stored.Material, revoked) ? $"{Path}: the certificate of this node was revoked at {revoked:u}" : null;
    }

    /// <summary>Returns whether a revocation concerns the stored certificate.</summary>
    public static bool IsRevoked(TlsMaterial material, DateTimeOffset? revoked) => revoked is not null && CertificateText.Validity(material.CertificatePem).From < revoked;

    /// <summary>Returns whether the node is configured to end its trust in a stored authority.</summary>
    public bool IsAuthorityReplaced(StoredFile stored)
    {
        if (!SignsItself)
        {
            return FindInvitation() is { } invitation && !stored.Trusts(invitation) && !stored.HasRetired(invitation);
        }

        try
        {
            return CertificateText.Split(File.ReadAllText(_tls.AuthorityPath)) is { Count: > 0 } trusted && stored.Authorities.Except(trusted).Any();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false; // the node reports that it cannot sign
        }
    }

    /// <summary>Returns the configured invitation; <see langword="null"/> if there is none that the node could use.</summary>
    public InvitationLine? FindInvitation()
    {
        try
        {
            return ReadInvitation();
        }
        catch (MeshConfigurationException)
        {
            return null; // reported when the node needs it
        }
    }

    /// <summary>Returns the invitation with which to replace a certificate.</summary>
    /// <param name="stored">The certificate, if there is one.</param>
    /// <param name="revoked">When the certificates of this node were last revoked.</param>
    /// <param name="problem">Why the node needs another one.</param>
    /// <exception cref="MeshConfigurationException">There is none that could give a certificate.</exception>
    public InvitationLine InvitationFor(StoredFile? stored, DateTimeOffset? revoked, string problem)
    {
        var advice = $"Create an invitation with 'chirps certs invite --names {self}' and give it to the node";
        var invitation = ReadInvitation() ?? throw new MeshConfigurationException(InvitationKey, $"{problem}. {advice}");
        if (stored?.HasRetired(invitation) ?? StoredFile.HasRetired(StoredCredentials.ReadText(Path) ?? "", invitation))
        {
            throw new MeshConfigurationException(InvitationKey, $"{problem}, and the invitation is of an authority that was replaced. {advice}");
        }

        return stored?.Trusts(invitation) == true && invitation.Terms.From < revoked
            ? throw new MeshConfigurationException(InvitationKey, $"{problem}, and the invitation is older than the revocation. {advice}")
            : invitation;
    }

    /// <summary>Creates the client for the attempts to get one certificate.</summary>
    public InvitationClient CreateClient() => new(options, self, clock, logger);

    /// <summary>Returns the <see cref="SigningAuthority.Mark"/> of the authority's files; <see langword="null"/> while they are invalid.</summary>
    public string? ReadOwnMark()
    {
        try
        {
            return SigningAuthority.Load(_tls.CaKeyPath, _tls.AuthorityPath).Mark;
        }
        catch (AuthorityException)
        {
            return null;
        }
    }

    /// <summary>Signs and stores this node's own certificate, with a new key.</summary>
    /// <exception cref="AuthorityException">The authority cannot be used.</exception>
    /// <exception cref="TlsMaterialException">Other nodes would refuse the certificate.</exception>
    /// <exception cref="IOException">The file cannot be written; it is unchanged.</exception>
    public StoredFile SignOwn(StoredFile? former)
    {
        var authority = SigningAuthority.Load(_tls.CaKeyPath, _tls.AuthorityPath);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var certificate = authority.Issue(_identity, new PublicKey(key), clock.GetUtcNow(), _tls.CertificateLifetime, ReadRevocation(authority.Trusted));
        var material = new TlsMaterial(certificate, key.ExportPkcs8PrivateKeyPem(), authority.TrustedPem);
        material.Check(_tls.AuthorityPath, _tls.CaKeyPath, _tls.AuthorityPath, CertificateText.Validity(certificate).From);
        return Store(material, former);
    }

    /// <summary>Stores credentials. A running node detects the change.</summary>
    /// <exception cref="IOException">The file cannot be written; it is unchanged.</exception>
    public StoredFile Store(TlsMaterial material, StoredFile? former)
    {
        var text = StoredFile.Format(material, former, FindInvitation());
        PrivateFile.Write(Path, text);
        return StoredFile.Parse(text)!;
    }

    private DateTimeOffset? ReadRevocation(IReadOnlyList<string> authorities) => RevocationList.ReadOwn(options.Mesh.DataDirectory, self, _identity.Cluster, authorities, logger);

    /// <returns><see langword="null"/> if none is configured.</returns>
    /// <exception cref="MeshConfigurationException">It cannot be read, is damaged, or is for another cluster.</exception>
    private InvitationLine? ReadInvitation()
    {
        if (_tls.Invitation.Length + _tls.InvitationPath.Length == 0)
        {
            return null;
        }

        string text;
        try
        {
            text = _tls.Invitation.Length > 0 ? _tls.Invitation : File.ReadAllText(_tls.InvitationPath);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException(InvitationKey, exception.Message, exception);
        }

        if (!InvitationLine.TryParse(text, out var invitation) || !Invitation.HasWholeSignature(invitation.Secret))
        {
            throw new MeshConfigurationException(InvitationKey, _tls.InvitationPath.Length > 0 ? $"{_tls.InvitationPath}: {InvitationLine.Damaged}" : InvitationLine.Damaged);
        }

        return invitation.Terms.Cluster == _identity.Cluster
            ? invitation
            : throw new MeshConfigurationException("Chirps:Mesh:Cluster", $"is '{_identity.Cluster}', but the invitation is for the cluster '{invitation.Terms.Cluster}'");
    }
}

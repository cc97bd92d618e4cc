using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>The credentials with which a node starts: its name, its certificate, and the source of the next one.</summary>
internal sealed partial class NodeCredentials(NodeClaim claim, TlsMaterial tls, ICredentialSource source)
{
    /// <summary>The claim to the name in the certificate. The owner of this object disposes it.</summary>
    public NodeClaim Claim { get; } = claim;

    /// <summary>The certificate, key and authorities.</summary>
    public TlsMaterial Tls { get; } = tls;

    /// <summary>The source of the credentials.</summary>
    public ICredentialSource Source { get; } = source;

    /// <summary>Loads the node's certificate, or creates a development one, and takes the node's name from it.</summary>
    /// <exception cref="MeshConfigurationException">A file is missing or does not match the configuration, or another process has claimed the name.</exception>
    public static NodeCredentials Load(MeshOptions options, TimeProvider clock, ILogger logger, CancellationToken cancellationToken = default)
    {
        if (options.Tls.CaKeyPath.Length > 0)
        {
            CheckAuthority(options.Tls);
        }

        if (options.Tls.IsIssued || (options.Tls.IsEmpty && StoredCredentials.Exist(options.Mesh)))
        {
            return Issued(options, clock, logger, cancellationToken);
        }

        if (options.Tls.IsEmpty)
        {
            return Develop(options, clock, logger);
        }

        TlsMaterial material;
        try
        {
            material = TlsMaterial.Load(options.Tls.CertPath, options.Tls.KeyPath, options.Tls.CaPath);
        }
        catch (TlsMaterialException exception)
        {
            throw new MeshConfigurationException("Chirps:Tls", exception.Message, exception);
        }

        var identity = material.ReadIdentity();
        if (identity.Cluster != options.Mesh.Cluster)
        {
            throw new MeshConfigurationException("Chirps:Mesh:Cluster", $"is '{options.Mesh.Cluster}', but the certificate {options.Tls.CertPath} is of cluster '{identity.Cluster}'");
        }

        if (options.Mesh.NodeId.Length > 0 && identity.Node != options.Mesh.NodeId)
        {
            throw new MeshConfigurationException("Chirps:Mesh:NodeId", $"is '{options.Mesh.NodeId}', but the certificate {options.Tls.CertPath} is of node '{identity.Node}'");
        }

        return MemberId.TryParse(identity.Node, out var self)
            ? new NodeCredentials(NodeClaim.Take(options.Mesh.DataDirectory, self), material, new FileCredentials(options.Tls, clock))
            : throw new MeshConfigurationException("Chirps:Tls:CertPath", $"the certificate names node '{identity.Node}', which is not a valid node id");
    }

    /// <summary>Loads the stored certificate that the mesh or this node has signed, or obtains the first one.</summary>
    private static NodeCredentials Issued(MeshOptions options, TimeProvider clock, ILogger logger, CancellationToken cancellationToken)
    {
        var claim = TakeClaim(options);
        try
        {
            var path = StoredCredentials.PathOf(options.Mesh.DataDirectory, claim.Self.ToString());
            var (material, problem) = ReadStored(path, options, claim.Self, clock.GetUtcNow(), logger);
            if (material is null)
            {
                StoredCredentials.Write(path, Obtain(options, claim.Self, problem, clock, logger, cancellationToken));
                material = StoredCredentials.Read(path)!;
            }

            return new NodeCredentials(claim, material, new StoredCredentials(path, clock));
        }
        catch (Exception exception)
        {
            claim.Dispose();
            throw exception is TlsMaterialException or AuthorityException ? new MeshConfigurationException("Chirps:Tls", exception.Message, exception) : exception;
        }
    }

    /// <returns>The stored certificate if it can still be used, otherwise the reason why it cannot.</returns>
    private static (TlsMaterial? Material, string Problem) ReadStored(string path, MeshOptions options, MemberId self, DateTimeOffset now, ILogger logger)
    {
        if (StoredCredentials.Read(path) is not { } stored)
        {
            return (null, "this node has no certificate");
        }

        var identity = new TransportIdentity(options.Mesh.Cluster, self.ToString());
        if (stored.ReadIdentity() != identity)
        {
            return (null, $"{path}: is the certificate of {stored.ReadIdentity()}, not of {identity}");
        }

        var (from, until) = CertificateText.Validity(stored.CertificatePem);
        if (until <= now)
        {
            return (null, $"{path}: the certificate of this node expired at {until:u}, while it could not be renewed");
        }

        var revoked = new RevocationList(options.Mesh.DataDirectory, self, identity.Cluster, CertificateText.Split(stored.AuthorityPem), logger).Nodes;
        return revoked.TryGetValue(identity.Node, out var since) && from < since
            ? (null, $"{path}: the certificate of this node was revoked at {since:u}")
            : (stored, "");
    }

    private static TlsMaterial Obtain(MeshOptions options, MemberId self, string problem, TimeProvider clock, ILogger logger, CancellationToken cancellationToken)
    {
        var tls = options.Tls;
        if (tls.CaKeyPath.Length > 0)
        {
            var trusted = SigningAuthority.Load(tls.CaKeyPath, tls.AuthorityPath).Trusted;
            return CertificateRenewal.IssueOwn(options, self, new RevocationList(options.Mesh.DataDirectory, self, options.Mesh.Cluster, trusted, logger), clock.GetUtcNow());
        }

        if (tls.Invitation.Length + tls.InvitationPath.Length == 0)
        {
            throw new MeshConfigurationException("Chirps:Tls:Invitation", $"{problem}. Create an invitation with 'chirps certs invite --names {self}' and start the node with it");
        }

        if (!InvitationLine.TryParse(tls.Invitation.Length > 0 ? tls.Invitation : ReadInvitation(tls.InvitationPath), out var line) || !Invitation.TryRead(line.Secret, out var terms))
        {
            throw new MeshConfigurationException("Chirps:Tls:InvitationPath", $"{tls.InvitationPath}: is not an invitation: use {InvitationLine.Form}");
        }

        return terms.Cluster == options.Mesh.Cluster
            ? new Newcomer(line, options, self, clock, logger).JoinAsync(cancellationToken).GetAwaiter().GetResult()
            : throw new MeshConfigurationException("Chirps:Mesh:Cluster", $"is '{options.Mesh.Cluster}', but the invitation is for the cluster '{terms.Cluster}'");
    }

    /// <summary>Reports a mistake in the authority's files at the start, not when a node needs a certificate.</summary>
    private static void CheckAuthority(TlsOptions tls)
    {
        try
        {
            _ = SigningAuthority.Load(tls.CaKeyPath, tls.AuthorityPath);
        }
        catch (AuthorityException exception)
        {
            throw new MeshConfigurationException("Chirps:Tls:CaKeyPath", exception.Message, exception);
        }
    }

    private static string ReadInvitation(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException("Chirps:Tls:InvitationPath", exception.Message, exception);
        }
    }

    private static NodeClaim TakeClaim(MeshOptions options) => options.Mesh.NodeId.Length > 0
        ? NodeClaim.Take(options.Mesh.DataDirectory, MemberId.Parse(options.Mesh.NodeId))
        : NodeClaim.TakeMadeUp(options.Mesh.DataDirectory);

    private static NodeCredentials Develop(MeshOptions options, TimeProvider clock, ILogger logger)
    {
        var claim = TakeClaim(options);
        try
        {
            var directory = DevelopmentDirectory.For(options.Mesh.DataDirectory);
            var source = new DevelopmentCredentials(directory, options.Mesh.Cluster, claim.Self, clock);
            LogDevelopment(logger, directory);
            return new NodeCredentials(claim, source.Material, source);
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    [LoggerMessage(2013, LogLevel.Warning, "No certificate is configured (Chirps:Tls): using the development authority in {Directory}. It is for one machine only, and nodes of other users do not trust it")]
    private static partial void LogDevelopment(ILogger logger, string directory);
}

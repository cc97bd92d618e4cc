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

    /// <summary>The stored certificate and what replaces it, if the mesh or this node has signed it.</summary>
    public (CertificateProvider Provider, StoredFile Stored)? Issued { get; private init; }

    /// <summary>Loads the node's certificate, or creates a development one, and takes the node's name from it.</summary>
    /// <exception cref="MeshConfigurationException">A file is missing or does not match the configuration, or another process has claimed the name.</exception>
    public static NodeCredentials Load(MeshOptions options, TimeProvider clock, ILogger logger, CancellationToken cancellationToken = default)
    {
        if (options.Tls.CaSecret.Count > 0)
        {
            return SignWithSecret(options, clock, logger);
        }

        foreach (var key in new[] { options.Tls.CaKeyPath, options.Tls.KeyPath }.Where(static path => path.Length > 0))
        {
            new AuthorityFiles(Path.GetDirectoryName(Path.GetFullPath(key)) ?? key).TryFinishReplacements();
        }

        if (options.Tls.CaKeyPath.Length > 0)
        {
            CheckAuthority(options.Tls);
        }

        if (options.Tls.IsIssued || (options.Tls.IsEmpty && StoredCredentials.Exist(options.Mesh)))
        {
            return LoadIssued(options, clock, logger, cancellationToken);
        }

        if (options.Tls.IsEmpty)
        {
            return CreateForDevelopment(options, clock, logger);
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
    private static NodeCredentials LoadIssued(MeshOptions options, TimeProvider clock, ILogger logger, CancellationToken cancellationToken)
    {
        var claim = TakeClaim(options, logger);
        try
        {
            var provider = new CertificateProvider(options, claim.Self, clock, logger);
            var stored = provider.LoadAsync(cancellationToken).GetAwaiter().GetResult();
            return new NodeCredentials(claim, stored.Material, new StoredCredentials(provider.Path, clock)) { Issued = (provider, stored) };
        }
        catch (Exception exception)
        {
            claim.Dispose();
            throw exception is TlsMaterialException or AuthorityException ? new MeshConfigurationException("Chirps:Tls", exception.Message, exception) : exception;
        }
    }

    private static NodeCredentials SignWithSecret(MeshOptions options, TimeProvider clock, ILogger logger)
    {
        var claim = TakeClaim(options, logger);
        try
        {
            var source = new SecretCredentials(options.Tls, new TransportIdentity(options.Mesh.Cluster, claim.Self.ToString()), clock);
            return new NodeCredentials(claim, source.Material, source);
        }
        catch (AuthorityException exception)
        {
            claim.Dispose();
            throw new MeshConfigurationException(AuthoritySecret.Key, exception.Message, exception);
        }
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

    private static NodeClaim TakeClaim(MeshOptions options, ILogger logger) => options.Mesh.NodeId.Length > 0
        ? NodeClaim.Take(options.Mesh.DataDirectory, MemberId.Parse(options.Mesh.NodeId))
        : NodeClaim.TakeGenerated(options.Mesh.DataDirectory, logger);

    private static NodeCredentials CreateForDevelopment(MeshOptions options, TimeProvider clock, ILogger logger)
    {
        var claim = TakeClaim(options, logger);
        try
        {
            var directory = DevelopmentDirectory.For(options.Mesh.DataDirectory);
            var source = new DevelopmentCredentials(directory, options.Mesh.Cluster, claim.Self, clock, logger);
            LogDevelopment(logger, directory);
            return new NodeCredentials(claim, source.Material, source);
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    [LoggerMessage(
        2013,
        LogLevel.Warning,
        "No certificate is configured (Chirps:Tls): using the development authority in {Directory}. It is for one machine only, and nodes of other users do not trust it")]
    private static partial void LogDevelopment(ILogger logger, string directory);
}

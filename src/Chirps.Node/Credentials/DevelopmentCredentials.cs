using System.Security.Cryptography;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Development certificates, which the node issues to itself from the authority in its data directory. They are replaced
/// when a third of their time is left, and when the authorities in the directory change.
/// </summary>
internal sealed class DevelopmentCredentials : ICredentialSource
{
    private const double RenewAt = 1.0 / 3;

    private readonly string _directory;
    private readonly string _cluster;
    private readonly string _node;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private CertificateLifetime _lifetime;

    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public DevelopmentCredentials(string directory, string cluster, MemberId self, TimeProvider clock, ILogger logger)
    {
        _directory = directory;
        _cluster = cluster;
        _node = self.ToString();
        _clock = clock;
        _logger = logger;
        Material = Issue();
    }

    /// <summary>The credentials that were issued last.</summary>
    public TlsMaterial Material { get; private set; }

    public string Name => Path.Combine(_directory, _node);

    /// <summary>None: a development certificate need not be replaced at once, and each watched directory costs a thread.</summary>
    public IReadOnlyList<string> Directories => [];

    public CredentialSnapshot Snapshot()
    {
        try
        {
            // Compared certificate by certificate: the file may have other line endings, or text between them.
            var trusted = string.Concat(new AuthorityFiles(_directory).ReadTrusted());
            if (_lifetime.Left(_clock.GetUtcNow()) < RenewAt || trusted != Material.AuthorityPem)
            {
                Material = Issue();
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or AuthorityException or CryptographicException)
        {
            return CredentialSnapshot.Failed($"{_directory}: no development certificate can be issued: {exception.Message}");
        }

        var material = Material;
        return new CredentialSnapshot(CredentialSnapshot.FingerprintOf(material), () => material);
    }

    private TlsMaterial Issue()
    {
        var material = AuthorityStore.OpenForDevelopment(_directory, _clock, _logger).Issue(_cluster, _node);
        var (from, until) = CertificateText.Validity(material.CertificatePem);
        _lifetime = new CertificateLifetime(from, until);
        return material;
    }
}

using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>A mesh with an authority. Each node has its own data directory, as on separate machines.</summary>
internal sealed class InvitedMesh : IAsyncDisposable
{
    public const string Cluster = "prod";

    private readonly string _authority;

    public InvitedMesh()
    {
        Mesh = new MeshFixture(Log);
        _authority = Path.Combine(Mesh.Directory, "authority");

        // Older than the backdated certificates that tests create.
        var root = DevelopmentCertificates.CreateAuthority("root", TimeSpan.FromDays(3650), DateTimeOffset.UtcNow.AddDays(-100));
        Directory.CreateDirectory(_authority);
        File.WriteAllText(Path.Combine(_authority, "ca.crt"), root.CertificatePem);
        File.WriteAllText(Path.Combine(_authority, "ca.key"), root.KeyPem);
    }

    public RecordingLogger Log { get; } = new();

    public MeshFixture Mesh { get; }

    /// <summary>The authority as <c>chirps certs</c> changes it.</summary>
    public AuthorityStore Store => AuthorityStore.Open(_authority);

    public SigningAuthority Authority => SigningAuthority.Load(Path.Combine(_authority, "ca.key"), Path.Combine(_authority, "ca.crt"));

    public string KeyPath => Path.Combine(_authority, "ca.key");

    /// <summary>Returns the path of a node's certificate.</summary>
    public string FileOf(string name) => StoredCredentials.PathOf(DirectoryOf(name), name);

    public string DirectoryOf(string name) => Path.Combine(Mesh.Directory, $"data-{name}");

    /// <summary>Starts a node that signs.</summary>
    public Task<MeshNode> StartSignerAsync(string name, params string[] seeds) => StartAsync(name, options => options.Tls.CaKeyPath = KeyPath, seeds);

    /// <summary>Starts a node with an invitation.</summary>
    public Task<MeshNode> JoinAsync(string name, string invitation, MeshNode seed) => StartAsync(name, options => options.Tls.Invitation = invitation, seed.Membership.Self.Address.ToString());

    public Task<MeshNode> StartAsync(string name, Action<MeshOptions> configure, params string[] seeds) => Mesh.StartAsync(Options(name, configure, seeds));

    public MeshOptions Options(string name, Action<MeshOptions> configure, params string[] seeds)
    {
        var options = Mesh.Options(name, seeds);
        options.Mesh.Cluster = Cluster;
        options.Mesh.DataDirectory = DirectoryOf(name);
        options.Tls.ReloadInterval = TimeSpan.FromMilliseconds(500);
        configure(options);
        return options;
    }

    public ValueTask DisposeAsync() => Mesh.DisposeAsync();
}

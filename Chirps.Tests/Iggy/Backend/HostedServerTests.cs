using System.Net;
using Chirps.Engine.Membership;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Credentials;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Access to the server that a node hosts, also while certificates and their authority are replaced.</summary>
public sealed class HostedServerTests : IAsyncLifetime
{
    private const string Cluster = "chirps";
    private static readonly string[] _names = ["a", "b"];
    private static readonly TimeSpan _years = TimeSpan.FromDays(3650);

    private readonly DurableMesh _mesh = new();
    private string _authority = "";
    private AuthorityStore _store = null!;
    private NodeFiles _files = null!;
    private MeshNode[] _nodes = null!;

    public async Task InitializeAsync()
    {
        _authority = Path.Combine(_mesh.Directory, "authority");
        _files = new NodeFiles(_authority, _mesh.Directory);
        _store = AuthorityStore.Create(_authority, "root", _years, replace: false);
        _store.IssueFiles([.. _names.Select(name => new NodeRequest(Cluster, name, TimeSpan.FromDays(10), ExtraNames.None))], replace: false);
        Array.ForEach(_names, _files.Distribute);
        var host = await _mesh.StartAsync(Options("a"));
        _nodes = [host, await _mesh.StartAsync(Options("b", host))];
        await _mesh.ReachesServer(_nodes[1]);
    }

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_node_of_the_cluster_is_accepted()
    {
        await using var client = Connect(_store.Issue(Cluster, "c"), "a");

        await client.ConnectAsync();

        Assert.True(client.IsConnected);
    }

    [Fact]
    public void The_server_listens_on_the_port_of_the_mesh()
        => Assert.Equal(_nodes[0].Membership.Self.Address.ToString(), _mesh.Link(_nodes[1]).Address);

    [Theory]
    [InlineData(false)] // 0.2.0 used only UDP on the port of the mesh, so existing configurations may use the same number for both
    [InlineData(true)]
    public async Task A_configured_port_is_used(bool isOther)
    {
        var options = _mesh.Options("alone");
        var mesh = FreePort.Take();
        options.Mesh.ListenAddress = $"127.0.0.1:{mesh}";
        options.Backends.Iggy.Port = isOther ? FreePort.Take() : mesh;

        var node = await _mesh.StartAsync(options);

        // The host itself uses no port.
        var user = await _mesh.StartAsync(_mesh.Options("user", node));
        await _mesh.ReachesServer(user);
        Assert.Equal($"127.0.0.1:{options.Backends.Iggy.Port}", _mesh.Link(user).Address);
    }

    /// <summary>All nodes log in with the same password, so the certificate must identify the node.</summary>
    [Theory]
    [InlineData(IggyDialect.Classic)]
    [InlineData(IggyDialect.Vsr)]
    [Expects(LogEvent.InboxAccessDenied)]
    public async Task A_node_cannot_change_the_inbox_or_the_position_of_another_node(IggyDialect dialect)
    {
        await _nodes[0].SendAsync(MemberId.Parse("b"), "x"u8.ToArray(), Profile.Durable, "t");
        await using var client = Connect(_store.Issue(Cluster, "c"), "a", dialect);
        var reader = IggyConsumer.Of("chirps.node.b");

        using var seen = await client.PollAsync(IggyConsumer.Of("c"), Cluster, "chirps.inbox.b", 0, PollingStrategy.First, 1);
        Assert.Equal(1, seen.Count);
        await Refused(() => client.StoreOffsetAsync(reader, Cluster, "chirps.broadcast", 0, 0).AsTask());
        await Refused(() => client.PurgeTopicAsync(Cluster, "chirps.inbox.b").AsTask());
        await Refused(() => client.DeleteTopicAsync(Cluster, "chirps.inbox.b").AsTask());
        await Refused(() => client.UpdateTopicAsync(Cluster, "chirps.inbox.b", "chirps.inbox.b", new TopicSettings { ExpiryMicroseconds = 1 }).AsTask());
        await Refused(() => client.CreatePartitionsAsync(Cluster, "chirps.inbox.b", 1).AsTask());
        await Refused(() => client.DeletePartitionsAsync(Cluster, "chirps.inbox.b", 1).AsTask());
        await Refused(() => client.DeleteSegmentsAsync(Cluster, "chirps.inbox.b", 0, 1).AsTask());
        await Refused(() => client.CreateGroupAsync(Cluster, "chirps.inbox.b", "g").AsTask());
        await Refused(() => client.JoinGroupAsync(Cluster, "chirps.inbox.b", "g").AsTask());
        await Refused(() => client.DeleteGroupAsync(Cluster, "chirps.inbox.b", "g").AsTask());
        await Refused(() => client.UpdateStreamAsync(Cluster, "elsewhere").AsTask());
        await Refused(() => client.PurgeStreamAsync(Cluster).AsTask());
        await Refused(() => client.DeleteStreamAsync(Cluster).AsTask());

        static async Task Refused(Func<Task> request) => Assert.Equal(IggyStatus.Unauthorized, (await Assert.ThrowsAsync<IggyException>(request)).Status);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_certificate_of_another_authority_is_refused()
    {
        var stranger = AuthorityStore.Create(Path.Combine(_mesh.Directory, "elsewhere"), "root", _years, replace: false).Issue(Cluster, "c");

        await Refused(stranger with { AuthorityPem = Root() });
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_node_of_another_cluster_with_the_same_authority_is_refused()
        => await Refused(_store.Issue("other", "c"));

    [Theory]
    [InlineData(true, IggyDialect.Classic)]
    [InlineData(false, IggyDialect.Classic)]
    [InlineData(false, IggyDialect.Vsr)]
    [Trait("Group", "waits")]
    public async Task A_client_without_a_certificate_is_refused_and_logged_once(bool useTls, IggyDialect dialect)
    {
        _mesh.Warnings.Level = LogLevel.Information;
        await using var client = new IggyClient(Settings() with
        {
            UseTls = useTls,
            Dialect = dialect,
            Tls = useTls ? () => new() { TargetHost = "a", RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null } : null,
        });

        using var stop = new CancellationTokenSource();
        var connecting = client.WithTimeout(MeshFixture.WaitTimeout).ConnectAsync(stop.Token).AsTask();
        await MeshFixture.Eventually("the host logs it", () => _mesh.Warnings.Count(LogEvent.StoreClientRefused) > 0);
        await stop.CancelAsync();
        Assert.NotNull(await Record.ExceptionAsync(() => connecting));

        // The client tries again in this time.
        await Assert.ThrowsAsync<IggyException>(() => client.WithTimeout(TimeSpan.FromSeconds(2)).ConnectAsync().AsTask());
        Assert.Equal(0, client.Logins);
        Assert.Single(_mesh.Warnings.Texts, static text => text.Contains("chirps iggy serve", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Certificates_and_their_root_can_be_replaced_without_losing_messages()
    {
        var oldRoot = Root();
        var sent = 0;
        await PublishAsync();

        _store.Reissue(_names, TimeSpan.FromDays(20));
        await DistributeAndAwait(reloads: 1);
        await PublishAsync();
        _store.Advance(distributed: false, null, _years);
        await DistributeAndAwait(reloads: 2);
        await PublishAsync();
        _store.Advance(distributed: true, null, _years);
        await DistributeAndAwait(reloads: 3);
        await PublishAsync();
        _store.Advance(distributed: true, null, _years);
        await DistributeAndAwait(reloads: 4);
        await PublishAsync();

        // New connections use the new certificates, so a client that has only the old root cannot connect.
        var modern = _store.Issue(Cluster, "c");
        await using var client = Connect(modern, "a");
        await client.ConnectAsync();
        await Refused(modern with { AuthorityPem = oldRoot });
        var stored = await _mesh.Channels(_nodes[0]).FindAsync("orders");
        Assert.Equal((ulong)sent, stored!.Messages);

        async Task PublishAsync()
        {
            for (var number = 0; number < 20; number++, sent++)
            {
                Assert.Equal(Outcome.Persisted, (await _mesh.Channels(_nodes[1]).PublishAsync("orders", "x"u8.ToArray())).Outcome);
            }
        }
    }

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    [Trait("Group", "waits")]
    public async Task A_revoked_node_is_disconnected_and_cannot_connect_again()
    {
        var revoked = _store.Issue(Cluster, "c");
        await using var client = Connect(revoked, "a");
        await client.ConnectAsync();
        var authority = SigningAuthority.Load(Path.Combine(_authority, "ca.key"), Path.Combine(_authority, "ca.crt"));
        var list = new RevocationList(_authority, MemberId.Parse("x"), Cluster, authority.Trusted, NullLogger.Instance);
        var (what, statement) = list.Sign(authority, Revocation.OfNode(MemberId.Parse("c")), DateTimeOffset.UtcNow);

        // Any member can publish the revocation.
        await _nodes[1].SetReservedAsync(RevocationSync.Prefix + what, System.Text.Encoding.UTF8.GetBytes(statement), CancellationToken.None);

        await MeshFixture.Eventually("the connection has ended", () => !client.IsConnected);
        await Refused(revoked);
    }

    private async Task Refused(TlsMaterial material)
    {
        await using var client = Connect(material, "a");

        await Assert.ThrowsAsync<IggyException>(() => client.WithTimeout(TimeSpan.FromSeconds(2)).ConnectAsync().AsTask());
        Assert.Equal(0, client.Logins);
    }

    private IggyClient Connect(TlsMaterial material, string node, IggyDialect dialect = IggyDialect.Classic)
        => new(Settings() with { Dialect = dialect, Tls = () => StreamTls.ForClient(material, "127.0.0.1", node) });

    private IggyClientOptions Settings() => new()
    {
        Port = IPEndPoint.Parse(_mesh.Link(_nodes[0]).Address!).Port,
        UseTls = true,
        Password = Chirps.Iggy.Adapter.IggyStoreLink.HostedPassword,
        Dialect = Chirps.Iggy.Protocol.IggyDialect.Classic,
    };

    private async Task DistributeAndAwait(int reloads)
    {
        Array.ForEach(_names, _files.Distribute);
        await MeshFixture.Eventually(
            $"every node has reloaded {reloads} times",
            () => _nodes.All(node => node.Metrics.ToPrometheusText().Contains($"chirps_tls_reloads_total{{result=\"ok\"}} {reloads}\n", StringComparison.Ordinal)));
    }

    private MeshOptions Options(string name, params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Mesh.Cluster = Cluster;
        options.Tls = _files.Of(name);
        options.Swim.Profile = SwimProfile.Wan;
        return options;
    }

    private string Root() => File.ReadAllText(Path.Combine(_authority, "ca.crt"));
}

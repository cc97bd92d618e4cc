using System.Net;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Quic;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Node;

/// <summary>Nodes behind TCP proxies, so that each arrives from another address than it announces.</summary>
public sealed class ProxyTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();
    private readonly List<TcpProxy> _proxies = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        _proxies.ForEach(static proxy => proxy.Dispose());
    }

    [Fact]
    public async Task The_check_of_an_address_leaves_the_connection_in_use()
    {
        var (a, b) = await StartPairAsync();
        var first = a.Connections.Link(b.Membership.Self.Id).Session;

        await MeshFixture.Eventually("a has checked the address of b", () => a.Connections.Link(b.Membership.Self.Id).ReachedAt is not null);
        await MeshFixture.Eventually("the check has ended at b", () => b.Connections.DialedAt != 0 && b.Connections.Count == 1);

        Assert.Same(first, a.Connections.Link(b.Membership.Self.Id).Session);
        Assert.True(b.Connections.Link(a.Membership.Self.Id).Connection is { IsOpen: true, IsOutgoing: true });
        Assert.Equal([1, 1], _proxies.Select(static proxy => proxy.Accepted));
        Assert.Contains("\nchirps_transport_connections_replaced_total 0\n", b.Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Membership_does_not_answer_to_the_address_that_a_peer_came_from()
    {
        var (a, b) = await StartPairAsync();

        var incoming = a.Connections.Link(b.Membership.Self.Id).Session!;

        Assert.NotEqual(b.Membership.Self.Address, incoming.RemoteAddress);
        Assert.True(incoming.ReplyAddress.IsDefault);
    }

    [Fact]
    public async Task A_seed_is_not_dialed_again_after_its_connection_was_replaced()
    {
        var (a, b) = await StartPairAsync();
        await MeshFixture.Eventually("a has checked the address of b", () => a.Connections.Link(b.Membership.Self.Id).ReachedAt is not null);
        a.Connections.Redial(b.Membership.Self.Id);
        await MeshFixture.Eventually("b has replaced its connection", () => b.Connections.Link(a.Membership.Self.Id).Session is { Connection.IsOutgoing: false }
            && b.Metrics.ToPrometheusText().Contains("\nchirps_transport_connections_replaced_total 1\n", StringComparison.Ordinal));
        var current = b.Connections.Link(a.Membership.Self.Id).Connection!;

        var found = b.Connections.ConnectionTo(MemberAddress.FromIPEndPoint(_proxies[0].EndPoint));

        Assert.Same(current, found);
    }

    [Fact]
    public async Task A_node_whose_seed_leads_back_to_it_does_not_report_a_duplicate_name()
    {
        var options = BehindProxy("a");
        using var balancer = new TcpProxy(IPEndPoint.Parse(options.Mesh.ListenAddress));
        options.Mesh.Seeds.Nodes = [balancer.EndPoint.ToString()];

        await _mesh.StartAsync(options);

        await MeshFixture.Eventually("it has reached itself, and tries again", () => balancer.Accepted > 1);
    }

    [Fact]
    [Expects(LogEvent.AnnouncedAddressSilent)]
    [Trait("Group", "waits")]
    public async Task A_proxy_that_leads_to_no_node_is_reported()
    {
        var a = await _mesh.StartAsync(BehindProxy("a"));
        var options = BehindProxy("b", a.Membership.Self.Address.ToString());
        options.Mesh.ListenAddress = "127.0.0.1:0";

        var b = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("b is told", () => b.Health().Checks.Any(static check => check.Name == "address"));
    }

    /// <summary>Starts two nodes. The second one dials the first, whose name is lower.</summary>
    private async Task<(MeshNode A, MeshNode B)> StartPairAsync()
    {
        var nodes = await _mesh.StartAsync(BehindProxy("a"), BehindProxy("b"));
        await MeshFixture.Eventually("both have a session", () => nodes.All(static node => node.Connections.Links.Single().Session is not null));
        return (nodes[0], nodes[1]);
    }

    private MeshOptions BehindProxy(string name, params string[] seeds)
    {
        var options = MeshFixture.Reserved(_mesh.Options(name, seeds));
        var proxy = new TcpProxy(IPEndPoint.Parse(options.Mesh.ListenAddress));
        _proxies.Add(proxy);
        options.Mesh.AdvertiseAddress = proxy.EndPoint.ToString();
        options.Backends.Quic.Provider = TransportProvider.Tcp;
        return options;
    }
}

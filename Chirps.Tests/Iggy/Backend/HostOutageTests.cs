using System.Text;
using Chirps.Engine.Membership;
using Chirps.Iggy.Hosting;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>What nodes report while the host of the embedded server starts, stops, moves or crashes. The fixture fails a test for each warning that it does not expect.</summary>
public sealed class HostOutageTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_graceful_restart_of_the_host_causes_no_warning()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        await nodes[0].LeaveAsync();
        await MeshFixture.Eventually("the host has left", () => nodes[1].Membership.Count(MemberStatus.Left) == 1);
        await nodes[0].DisposeAsync();

        await _mesh.StartAsync(nodes[0].Options);

        await _mesh.ReachesServer(nodes[1]);
    }

    [Fact]
    public async Task A_move_of_the_store_causes_no_warning()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        var target = nodes[1].Membership.Self.Id;

        await _mesh.Host(nodes[0]).MoveAsync(target, CancellationToken.None);

        await MeshFixture.Eventually("both use b", () => nodes.Select(_mesh.Link).All(link => link.Host == target && link.IsConnected));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    [Trait("Group", "waits")]
    public async Task A_crash_of_the_host_is_a_warning()
    {
        var nodes = await _mesh.StartAsync("a", "b");

        await nodes[0].DisposeAsync();

        await MeshFixture.Eventually("b warns", () => _mesh.Warnings.Count(LogEvent.ServerConnectionLost) == 1 && _mesh.Warnings.Count(LogEvent.ServerConnectFailed) > 0);
    }

    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    public async Task A_host_that_opens_its_store_is_reported_as_starting()
    {
        var first = _mesh.Options("a");
        first.Backends.Iggy.Host = false;
        var seed = await _mesh.StartAsync(first);
        var host = await _mesh.StartAsync(_mesh.Options("b", seed));
        await host.Joined.WaitAsync(MeshFixture.WaitTimeout);

        var opening = new AnnouncedServer(host.Membership.Self.Id, Address: "", Since: 0);
        await host.SetReservedAsync(AnnouncedServer.OfferKey, Encoding.UTF8.GetBytes(opening.ToOffer()), CancellationToken.None);

        await MeshFixture.Eventually("a has the offer", () => MeshHosting.Of(seed).Servers.Count == 1);
        Assert.Equal("no durable server is available: this node is starting one", _mesh.Link(host).Problem);
        Assert.Equal("no durable server is available: b is starting one. If this lasts, see its log", _mesh.Link(seed).Problem);
    }
}

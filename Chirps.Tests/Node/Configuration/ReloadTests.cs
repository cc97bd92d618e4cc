using Chirps.Node;

namespace Chirps.Tests.Node.Configuration;

/// <summary>Changed options that a running node applies.</summary>
public sealed class ReloadTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_lower_limit_holds_for_the_next_message()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        var changed = _mesh.Options("a");
        changed.Limits.ControlBytes = 10;

        var waiting = node.Apply(changed);

        Assert.Empty(waiting);
        var result = await node.SendAsync(node.Membership.Self.Id, new byte[11], Profile.Control, "t");
        Assert.Equal(FailureReason.TooLarge, result.Reason);
    }

    [Fact]
    public async Task A_limit_above_the_initial_one_needs_a_restart()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        var changed = _mesh.Options("a");
        changed.Limits.ControlBytes *= 2;

        Assert.Equal(["Chirps:Limits:ControlBytes"], node.Apply(changed));
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task Messages_of_a_profile_are_rejected_while_its_route_is_removed()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        var without = _mesh.Options("a");
        without.Routes = [new RouteOptions { Profile = Profile.Control, Backend = "quic" }];

        Assert.Empty(node.Apply(without));
        var rejected = await node.SendAsync(node.Membership.Self.Id, new byte[1], Profile.Ephemeral, "t");
        without.Routes.Add(new RouteOptions { Profile = Profile.Ephemeral, Backend = "quic" });
        Assert.Empty(node.Apply(without));
        var again = await node.SendAsync(node.Membership.Self.Id, new byte[1], Profile.Ephemeral, "t");

        Assert.Equal(FailureReason.NoRoute, rejected.Reason);
        Assert.NotEqual(FailureReason.NoRoute, again.Reason);
    }

    [Fact]
    public async Task Options_that_need_a_restart_are_reported()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        var changed = _mesh.Options("a");
        changed.Swim.Period = TimeSpan.FromSeconds(1);
        changed.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        changed.Limits.ControlDeadline = TimeSpan.FromSeconds(1);

        Assert.Equal(["Chirps:Mesh:Seeds:Nodes:0", "Chirps:Swim:Period"], node.Apply(changed).Order(StringComparer.Ordinal));
    }
}

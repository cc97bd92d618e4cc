using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>In a mesh of more than 32 members, a death does not close the connections of a member.</summary>
[Collection(TimingGroup.Name)]
public sealed class LargeMeshLinkTests
{
    private const int Members = 36;
    private const string Topic = "work";

    [Fact]
    public async Task A_member_that_was_only_paused_returns_on_its_connection()
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync([.. Enumerable.Range(0, Members).Select(index => mesh.Options($"n{index}"))]);
        var (observer, paused) = (nodes[0], nodes[1]);
        var id = paused.Membership.Self.Id;
        using var subscription = paused.Subscribe(Topic);
        Assert.Equal(Outcome.Delivered, (await observer.SendAsync(id, new byte[1], Profile.Control, Topic)).Outcome);
        var connection = observer.Connections.Link(id).Connection;

        (await MembershipPause.UntilDeadAsync(paused, observer)).Dispose();

        await MeshFixture.Eventually("all see all again", () => nodes.All(static node => node.Membership.Count(MemberStatus.Alive) == Members));
        Assert.Equal(Outcome.Delivered, (await observer.SendAsync(id, new byte[1], Profile.Control, Topic)).Outcome);
        Assert.Same(connection, observer.Connections.Link(id).Connection);
    }
}

using Chirps.Engine.Membership;
using Chirps.Simulation;
using Xunit.Abstractions;

namespace Chirps.Tests.Simulation;

/// <summary>Many nodes start on one machine with too few processors. All answers are late, sometimes by seconds, and each connection costs processor time that all of them lack.</summary>
public sealed class CrowdTests(ITestOutputHelper output)
{
    private const int Group = 10;

    [Theory]
    [InlineData(40, 2, 2, 60)]
    [InlineData(100, 2, 5, 150)]
    [InlineData(200, 4, 3, 240)]
    [Trait("Group", "simulations")]
    public void Starved_nodes_declare_no_live_member_dead(int nodes, int processors, int secondsBetweenGroups, int limit)
    {
        var world = Crowd(nodes, processors, secondsBetweenGroups);
        world.Invariants.NoFalseDeaths = true;
        var start = world.Now;

        world.RunUntil(w => w.Running.Count() == nodes && w.HasOneView, TimeSpan.FromSeconds(limit));

        output.WriteLine($"{nodes} nodes on {processors} processors: one view after {(world.Now - start).TotalSeconds:F0} s, {world.Handshakes} connections");
        // One for each pair: no connection was closed while it was needed.
        Assert.InRange(world.Handshakes, 0, nodes * (nodes - 1) / 2 * 1.02);
        world.RunFor(TimeSpan.FromSeconds(20));
    }

    [Fact]
    public void A_member_killed_while_the_mesh_grows_is_soon_declared_dead()
    {
        const int Victim = 7;
        var world = Crowd(40, processors: 2, secondsBetweenGroups: 3).RunFor(TimeSpan.FromSeconds(10));
        world.Invariants.NoFalseDeaths = true;
        var start = world.Now;

        // Nodes that join later never learn of it.
        world.Crash(Victim).RunUntil(w => w.Running.All(node => node.StatusOf(w.Nodes[Victim]) is MemberStatus.Dead or null), TimeSpan.FromSeconds(10));

        output.WriteLine($"declared by all after {(world.Now - start).TotalSeconds:F1} s");
    }

    private static SimWorld Crowd(int nodes, int processors, int secondsBetweenGroups)
    {
        var world = new SimWorld(1, nodes).ShareMachine(new SimMachine { Processors = processors });
        for (var node = 0; node < nodes; node++)
        {
            var index = node;
            world.Schedule(world.Now + TimeSpan.FromSeconds(index / Group * secondsBetweenGroups), () => world.Start(index, index == 0 ? [] : [0]));
        }

        return world.RunFor(TimeSpan.FromMilliseconds(1));
    }
}

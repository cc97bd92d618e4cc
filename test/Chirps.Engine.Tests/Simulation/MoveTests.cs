using Chirps.Engine.Membership;
using Chirps.Simulation;

namespace Chirps.Tests.Simulation;

/// <summary>Members that change their address while they run. The invariants of every world check that no node mistakes one for two processes.</summary>
public sealed class MoveTests
{
    [Fact]
    public void A_new_member_that_learns_of_a_moved_member_causes_no_conflict_where_the_move_was_missed() => Simulate.EachWorld(
        Simulate.Times(100),
        seed => new SimWorld(seed, 6),
        world =>
        {
            world.Start(0).Start(1, 0).Start(2, 0).Start(3, 0).Start(5, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(5));
            world.Partition(minority: 1).Move(3).RunFor(TimeSpan.FromMilliseconds(200)).StopFaults();

            world.Start(4, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(30));

            Assert.All(world.Nodes, node => Assert.Equal(world.Nodes[3].Address, node.Engine.Members.Single(member => member.Id == world.Nodes[3].Id).Address));
        });

    [Fact]
    [Trait("Group", "histories")]
    public void Moves_during_faults_cause_no_conflicts_and_the_views_agree_afterwards() => Simulate.EachWorld(
        Simulate.Times(200),
        seed => new SimWorld(seed, 6, FaultPlan.Swarm(seed)),
        world =>
        {
            world.Form().StartFaults();
            for (var move = 0; move < 10; move++)
            {
                world.RunFor(TimeSpan.FromSeconds(3 * world.Chance.NextDouble()));
                world.Move(1 + world.Chance.Next(5));
            }

            world.StopFaults().RunFor(TimeSpan.FromSeconds(7)).RunUntil(w => w.HasOneView, TimeSpan.FromMinutes(1));

            Assert.All(
                world.Running,
                node => Assert.All(node.Engine.Members.Where(member => member.IsPresent), member => Assert.Equal(world.Nodes.Single(other => other.Id == member.Id).Address, member.Address)));
        });

    [Theory]
    [InlineData(0, false)]
    [InlineData(1_000_000, false)]
    [InlineData(1_000_000, true)]
    public void Two_processes_of_one_name_are_detected_at_once_even_after_a_move(ulong later, bool hasMoved) => Simulate.EachWorld(
        Simulate.Times(100),
        seed => new SimWorld(seed, 6),
        world =>
        {
            world.Start(0).Start(1, 0).Start(2, 0).Start(3, 0).Start(4, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(5));
            _ = hasMoved ? world.Move(3).RunFor(TimeSpan.FromSeconds(1)) : world;
            world.NameLike(5, 3).StartAs(5, new Generation(world.Nodes[3].Engine.Self.Generation.Value + later), 0);

            world.RunUntil(w => w.Invariants.Conflicts > 0, TimeSpan.FromMilliseconds(300));
        });
}

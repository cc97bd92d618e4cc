using Chirps.Engine.Membership;
using Chirps.Engine.Wire;
using Chirps.Simulation;
using Chirps.Tests.Membership;

namespace Chirps.Tests.Simulation;

public sealed class GenerationTests
{
    private static readonly Generation _yearsAhead = new(4_100_000_000_000);
    private static readonly int[] _others = [0, 2, 4];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_whose_clock_was_set_back_is_a_member_again_within_seconds(bool hasLeft) => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form();
            _ = hasLeft ? world.Leave(3) : world.Crash(3);
            world.RunUntil(w => !w.Nodes[3].IsRunning && w.AllHold(3, hasLeft ? MemberStatus.Left : MemberStatus.Dead), TimeSpan.FromSeconds(6));

            world.StartAs(3, new Generation(1_000), 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(2));
        });

    [Fact]
    public void A_node_restarted_with_an_earlier_clock_before_its_crash_is_detected_is_a_member_within_seconds() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world => world.Form().Crash(3).StartAs(3, new Generation(1_000), 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(2)));

    [Fact]
    public void Forged_news_of_a_later_process_that_died_removes_no_member() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Invariants.NoFalseDeaths = true;
            var liar = world.Nodes[1];
            var forged = EngineUnderTest.Write(
                MessageKind.Gossip, liar.Id.ToString(), 0, cluster: "sim", generation: liar.Engine.Self.Generation.Value,
                facts: EngineUnderTest.Fact("node-3", MemberStatus.Dead, generation: _yearsAhead.Value));

            foreach (var index in _others)
            {
                world.Do(index, engine => engine.Receive(world.Now, new PeerSource(liar.Id, liar.Address), forged));
            }

            world.RunFor(TimeSpan.FromSeconds(10));

            Assert.True(world.HasOneView, world.DescribeViews());
            Assert.False(world.AnyReported(3, MemberStatus.Dead));
        });

    [Fact]
    public void Forged_news_that_reaches_its_subject_costs_it_one_generation() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form();
            var liar = world.Nodes[1];
            var forged = EngineUnderTest.Write(
                MessageKind.Gossip, liar.Id.ToString(), 0, cluster: "sim", generation: liar.Engine.Self.Generation.Value,
                facts: EngineUnderTest.Fact("node-3", MemberStatus.Dead, generation: _yearsAhead.Value));

            world.Do(3, engine => engine.Receive(world.Now, new PeerSource(liar.Id, liar.Address), forged));

            Assert.Equal(_yearsAhead.Value + 1, world.Nodes[3].Engine.Self.Generation.Value);
            world.RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(2));
        });
}

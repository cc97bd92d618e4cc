using Chirps.Tests.Simulation;
using Xunit.Abstractions;

namespace Chirps.Tests.Consensus;

[Trait("Group", "simulations")]
public sealed class LeaseSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void A_lease_never_has_two_holders_and_fences_only_increase_whatever_fails()
    {
        var (grants, forced) = (0, 0);

        Simulate.EachSeed(Simulate.Times(300), seed =>
        {
            var world = new LeaseWorld(seed);
            try
            {
                world.Play(TimeSpan.FromSeconds(25), TimeSpan.FromSeconds(10));
                Interlocked.Add(ref grants, world.Grants);
                Interlocked.Add(ref forced, world.ForcedReleases);
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"{failure.Message}\n{world.Trace}", failure);
            }
        });

        output.WriteLine($"{grants} leases granted, {forced} released without a confirmation");
    }

    [Fact]
    public void Two_of_three_voters_continue_after_one_was_started_with_a_wrong_disk()
    {
        Simulate.EachSeed(Simulate.Times(50), static seed => Assert.True(new LeaseWorld(seed).MistakeDisk()));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3000)]
    public void The_last_of_four_nodes_grants_leases_alone(int millisecondsApart) => Simulate.EachSeed(Simulate.Times(50), seed =>
    {
        var world = new LeaseWorld(seed);

        var last = Assert.Single(world.Leave(3, TimeSpan.FromMilliseconds(millisecondsApart)));

        Assert.Equal([last.Id], last.Core.Configuration.Voters);
        Assert.True(world.IsGranting(), world.Trace);
    });

    [Theory]
    [InlineData(300)]
    [InlineData(3000)]
    public void Nodes_that_were_all_stopped_continue_when_they_return_in_any_order(int millisecondsApart) => Simulate.EachSeed(Simulate.Times(50), seed =>
    {
        var world = new LeaseWorld(seed);
        Assert.Empty(world.Leave(4, TimeSpan.FromMilliseconds(millisecondsApart)));

        world.Restart(world.Voters);

        Assert.True(world.IsGranting(), world.Trace);
    });

    [Fact]
    public void Any_two_voters_continue_after_all_nodes_were_stopped_at_once() => Simulate.EachSeed(Simulate.Times(50), static seed =>
    {
        var world = new LeaseWorld(seed);
        Assert.Empty(world.Leave(4, TimeSpan.FromMilliseconds(50)));

        world.Restart(world.Voters.Take(3).Where(voter => voter.Number != (int)(seed % 3)));

        Assert.True(world.IsGranting(), world.Trace);
    });

    [Fact]
    public void Fences_increase_after_a_recovery_on_a_voter_that_was_behind() => Simulate.EachSeed(Simulate.Times(50), static seed =>
    {
        var world = new LeaseWorld(seed);

        world.RecoverFromBehind();

        Assert.True(world.IsGranting(), world.Trace);
    });

    /// <summary>A lease of 2 s outlasts the pause, but not an election after it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_pause_of_a_voter_that_the_majority_needs_is_not_followed_by_an_election(bool isLeader)
    {
        Simulate.EachSeed(Simulate.Times(100), seed => Assert.True(new LeaseWorld(seed).PauseNeededVoter(isLeader, TimeSpan.FromSeconds(1.5))));
    }

    /// <summary>The quorum check and the election take up to 1.2 s each. The median leaves out elections that split the votes.</summary>
    [Fact]
    public void A_leader_that_sends_but_does_not_receive_is_usually_replaced_within_the_lease_time()
    {
        var times = Enumerable.Range(1, 51).Select(static seed => new LeaseWorld((ulong)seed).CutRepliesToLeader()).Order().ToArray();

        Assert.InRange(times[25], TimeSpan.Zero, TimeSpan.FromSeconds(2));
    }

    [Fact]
    public void Another_voter_leads_soon_after_the_leader_stops_in_order()
    {
        Simulate.EachSeed(Simulate.Times(100), static seed => Assert.InRange(new LeaseWorld(seed).StopLeader(), TimeSpan.Zero, TimeSpan.FromMilliseconds(50)));
    }
}

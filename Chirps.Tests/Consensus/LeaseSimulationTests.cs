using Chirps.Tests.Simulation;
using Xunit.Abstractions;

namespace Chirps.Tests.Consensus;

[Trait("Group", "simulations")]
public sealed class LeaseSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void A_lease_never_has_two_holders_and_fences_only_increase_whatever_fails()
    {
        var grants = 0;

        Simulate.EachSeed(Simulate.Times(300), seed =>
        {
            var world = new LeaseWorld(seed);
            try
            {
                world.Play(TimeSpan.FromSeconds(25), TimeSpan.FromSeconds(10));
                Interlocked.Add(ref grants, world.Grants);
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"{failure.Message}\n{world.Trace}", failure);
            }
        });

        output.WriteLine($"{grants} leases granted");
    }

    [Fact]
    public void Two_of_three_voters_continue_after_one_was_started_with_a_wrong_disk()
    {
        Simulate.EachSeed(Simulate.Times(50), static seed => Assert.True(new LeaseWorld(seed).MistakeDisk()));
    }

    [Fact]
    public void Another_voter_leads_soon_after_the_leader_stops_in_order()
    {
        Simulate.EachSeed(Simulate.Times(100), static seed => Assert.InRange(new LeaseWorld(seed).StopLeader(), TimeSpan.Zero, TimeSpan.FromMilliseconds(50)));
    }
}

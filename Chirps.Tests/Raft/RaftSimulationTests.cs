using Chirps.Simulation;
using Chirps.Tests.Simulation;
using RaftKv.Checking;
using Xunit.Abstractions;

namespace Chirps.Tests.Raft;

[Trait("Group", "simulations")]
public sealed class RaftSimulationTests(ITestOutputHelper output)
{
    private static readonly TimeSpan _faulty = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    [Fact]
    public void Safety_holds_and_no_acknowledged_write_is_lost_under_loss_partitions_pauses_and_restarts()
    {
        var (leaders, applied, operations) = (0, 0, 0);

        Simulate.EachSeed(Simulate.Times(300), seed =>
        {
            var world = new RaftWorld(seed);
            try
            {
                world.Play(_faulty, _timeout);
                var history = world.Clients.SelectMany(client => client.History).ToArray();
                Assert.True(Linearizability.Check(history, out var key) == HistoryVerdict.Linearizable, $"key {key}: the history is not linearizable");
                (leaders, applied, operations) = (leaders + world.Checks.Leaders, applied + world.Checks.Applied, operations + history.Length);
            }
            catch (Exception failure)
            {
                throw new InvalidOperationException($"{failure.Message}\n{world.Trace}", failure);
            }
        });

        output.WriteLine($"{leaders} leaders, {applied} entries decided, {operations} operations of clients");
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(400, 400)]
    [InlineData(0, 1000)]
    [InlineData(400, 400, 400)]
    [InlineData(0, 2000, 2000)]
    [InlineData(2000, 2000, 2000)]
    [InlineData(0, 300, 1000, 1000, 2000)]
    public void Voters_elect_a_leader_even_if_their_disks_are_slower_than_the_election_timeout(params int[] syncMilliseconds)
    {
        TimeSpan[] times = [.. syncMilliseconds.Select(static time => TimeSpan.FromMilliseconds(time))];
        var faults = new RaftFaults { Link = SimLink.Healthy, Nodes = times.Length, Voters = times.Length, SyncTimes = times };

        // An election takes three syncs in a row, each of which can wait for one of the other group. Votes can split.
        Simulate.EachSeed(Simulate.Times(100), seed => Assert.True(new RaftWorld(seed, faults).Elects(within: 3 * ((2 * faults.Settings.Election) + (6 * times.Max())))));
    }
}

using Chirps.Consensus.Voting;

namespace Chirps.Tests.Consensus;

public sealed class ReplicaWarmUpTests
{
    [Fact]
    public void Before_it_votes_a_process_has_run_the_code_that_takes_over_a_group_and_grants_leases()
    {
        var (leader, state) = new ReplicaWarmUp().Run();

        Assert.Equal(("b#00000001,c#00000001", 2UL), (leader.Configuration.ToString(), leader.Term));
        Assert.Equal(("b", 1, 1), (state.HolderOf("lease").Node, state.Sessions.Count, state.Get("key").Value.Length));
    }
}

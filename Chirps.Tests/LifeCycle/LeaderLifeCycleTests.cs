using Chirps.Consensus;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.LifeCycle;

public sealed class LeaderLifeCycleTests : EndlessWorkSuite
{
    [Fact]
    [Trait("Group", "waits")]
    public async Task When_a_class_returns_the_next_node_leads()
    {
        var app = await StartWorkAsync("a", Form.Class);
        var run = await Runs(app).NextAsync();
        var other = await StartWorkAsync("b", Form.Class);

        run.End.SetResult();

        await Runs(other).NextAsync();
        Assert.Equal(0, Runs(app).Unread);
    }

    protected override void AddClass(IServiceCollection services) => services.AddLeader<LeasedWork>(Name, LeaseTime);

    protected override Task PassDelegateAsync(ILeases leases, LeasedWork work, CancellationToken cancellationToken) => leases.LeadAsync(Name, work.RunAsync, cancellationToken);
}

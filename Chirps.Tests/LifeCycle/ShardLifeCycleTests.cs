using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.LifeCycle;

public sealed class ShardLifeCycleTests : EndlessWorkSuite
{
    private int _shards = 1;

    [Fact]
    [Expects(LogEvent.LeaseClassFailed)]
    [Trait("Group", "waits")]
    public async Task An_exception_of_a_class_leaves_its_other_shards_running()
    {
        _shards = 2;
        var app = await StartWorkAsync("a", Form.Class);
        var (failing, sound) = (await Runs(app).NextAsync(), await Runs(app).NextAsync());

        failing.End.SetException(new IOException());

        Assert.Equal(failing.Lease.Name, (await Runs(app).NextAsync()).Lease.Name);
        Assert.False(sound.Token.IsCancellationRequested);
    }

    [Fact]
    [Expects(LogEvent.LeaseClassFailed)]
    [Trait("Group", "waits")]
    public async Task A_shard_that_keeps_failing_degrades_its_node_and_moves_as_soon_as_another_one_can_take_it()
    {
        _shards = 8;
        var broken = await StartWorkAsync("a", Form.Class);
        _ = FailAlwaysAsync();
        var node = broken.Host.Services.GetRequiredService<MeshNode>();
        await MeshFixture.Eventually("a is degraded", () => node.Health().Checks.Any(static check => check is { Name: "work", IsGood: true, IsDegraded: true }));

        var sound = await StartWorkAsync("b", Form.Class);

        await MeshFixture.Eventually("b runs all shards", () => Runs(sound).Unread == _shards);

        async Task FailAlwaysAsync()
        {
            while (true)
            {
                (await Runs(broken).NextAsync()).End.SetException(new IOException());
            }
        }
    }

    protected override void AddClass(IServiceCollection services) => services.AddShards<LeasedWork>(Name, _shards, LeaseTime);

    protected override Task PassDelegateAsync(ILeases leases, LeasedWork work, CancellationToken cancellationToken) => leases.ShareAsync(Name, _shards, work.RunAsync, cancellationToken);
}

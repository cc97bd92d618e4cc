using Chirps.Consensus;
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

    protected override void AddClass(IServiceCollection services) => services.AddShards<LeasedWork>(Name, _shards, LeaseTime);

    protected override Task PassDelegateAsync(ILeases leases, LeasedWork work, CancellationToken cancellationToken) => leases.ShareAsync(Name, _shards, work.RunAsync, cancellationToken);
}

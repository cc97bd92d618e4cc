using Chirps.Tests.Hosting;
using Chirps.Tests.Node;

namespace Chirps.Tests.LifeCycle;

/// <summary>The cells that leaders and shards have in common, because their work runs until it is canceled.</summary>
public abstract class EndlessWorkSuite : LeaseLifeCycleSuite
{
    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(TaskCanceledException))] // a timeout of HttpClient
    [Expects(LogEvent.LeaseClassFailed)]
    [Trait("Group", "waits")]
    public async Task After_an_exception_a_class_runs_again_with_a_new_lease_and_scope(Type exception)
    {
        var app = await StartWorkAsync("a", Form.Class);
        var first = await Runs(app).NextAsync();

        first.End.SetException((Exception)Activator.CreateInstance(exception)!);

        var second = await Runs(app).NextAsync();
        Assert.True(second.Lease.Fence > first.Lease.Fence);
        Assert.Equal((true, false), (first.Instance.IsDisposed, second.Instance.IsDisposed));
        Assert.Contains("chirps_leases_failures_total 1", Metrics(app));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_exception_of_a_delegate_reaches_the_caller()
    {
        var app = await StartWorkAsync("a", Form.Delegate);
        var run = await Runs(app).NextAsync();

        run.End.SetException(new IOException());

        await Assert.ThrowsAsync<IOException>(() => Runs(app).Call.WaitAsync(MeshFixture.WaitTimeout));
        Assert.False(run.Lease.IsHeld);
    }

    [Theory]
    [InlineData(HostKind.Plain)]
    [InlineData(HostKind.Web)]
    [InlineData(HostKind.Silo)]
    [Trait("Group", "waits")]
    public async Task At_the_stop_a_class_is_canceled_at_once_and_keeps_its_lease_until_it_returns(HostKind kind)
    {
        var (other, migration) = await StartUntilWorkAsync(Form.Class);
        var app = await StartWorkAsync("b", Form.Class, kind);
        var run = await Runs(app).NextAsync();

        await app.BeginStopAsync();
        await run.CanceledAsync();
        migration.Open();
        await MeshFixture.Eventually("a waits for b", async () => await Leases(app).ListAsync() is [{ Holder.Node.Value: "b", Waiting.Count: 1 }]);
        run.End.SetResult();

        await Runs(other).NextAsync();
        await app.StopAsync();
        Assert.Equal(0, Runs(app).Unread);
    }
}

using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.LifeCycle;

/// <summary>The cells that leaders, shards and schedules have in common. Node "a" is the only voter.</summary>
public abstract class LeaseLifeCycleSuite : LifeCycleSuite
{
    protected const string Name = "work";

    /// <summary>Longer than any wait of a test, so that a lease moves only if it is released.</summary>
    protected TimeSpan LeaseTime { get; private set; } = TimeSpan.FromMinutes(5);

    [Theory]
    [MemberData(nameof(Forms))]
    [Trait("Group", "waits")]
    public async Task During_the_start_it_claims_nothing(Form form)
    {
        var (starting, _) = await StartUntilWorkAsync(form);

        var other = await StartWorkAsync("b", form);

        await Runs(other).NextAsync();
        Assert.Empty(Assert.Single(await Leases(other).ListAsync()).Waiting);
        Assert.Equal(0, Runs(starting).Unread);
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.LeaseLost)]
    [Trait("Group", "waits")]
    public async Task A_lost_lease_cancels_the_run_and_it_begins_again(Form form)
    {
        LeaseTime = TimeSpan.Zero;
        var app = await StartWorkAsync("a", form);
        var first = await Runs(app).NextAsync();

        await Leases(app).RevokeAsync(first.Lease.Name);
        await first.EndWhenCanceledAsync();

        var second = await Runs(app).NextAsync();
        Assert.Equal((true, 1), (second.Lease.Fence > first.Lease.Fence, second.Attempt));
    }

    [Theory]
    [MemberData(nameof(Forms))]
    [Expects(LogEvent.ScheduledRunCrashed)]
    [Trait("Group", "waits")]
    public async Task After_a_crash_another_node_runs_it(Form form)
    {
        LeaseTime = TimeSpan.Zero;
        var (other, migration) = await StartUntilWorkAsync(form);
        var app = await StartWorkAsync("b", form);
        var first = await Runs(app).NextAsync();

        await Hosts.KillAsync(app.Mesh);
        migration.Open();

        Assert.True((await Runs(other).NextAsync()).Lease.Fence > first.Lease.Fence);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task At_the_stop_a_delegate_runs_until_its_token_is_canceled_and_then_another_node_runs_it()
    {
        var (other, migration) = await StartUntilWorkAsync(Form.Delegate);
        var app = await StartWorkAsync("b", Form.Delegate);
        var run = await Runs(app).NextAsync();

        await app.BeginStopAsync();
        Assert.False(run.Token.IsCancellationRequested);
        await Task.WhenAll(app.StopAsync(), run.EndWhenCanceledAsync());
        migration.Open();

        Assert.Equal(1, (await Runs(other).NextAsync()).Attempt);
    }

    [Fact]
    [Expects("Microsoft.Extensions.Hosting.Internal.Host")]
    public async Task A_forgotten_AddChirpsConsensus_is_named()
    {
        var host = Hosts.Build("a", HostKind.Plain, AddClass);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains("LeasedWork needs leases. Call AddChirpsConsensus", refusal.Message, StringComparison.Ordinal);
    }

    protected static LeasedRuns Runs(App app) => app.Host.Services.GetRequiredService<LeasedRuns>();

    protected static ILeases Leases(App app) => app.Host.Services.GetRequiredService<ILeases>();

    protected static string[] Metrics(App app) => app.Host.Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Split('\n');

    protected abstract void AddClass(IServiceCollection services);

    protected abstract Task PassDelegateAsync(ILeases leases, LeasedWork work, CancellationToken cancellationToken);

    /// <summary>Starts an application whose work is due.</summary>
    protected virtual Task<App> StartWorkAsync(string name, Form form, HostKind kind = HostKind.Plain) => StartAsync(name, services => Add(services, form, new App.Service()), kind);

    /// <summary>Starts node "a" as far as a migration between its voter and its work.</summary>
    protected async Task<(App App, Gate Migration)> StartUntilWorkAsync(Form form)
    {
        var migration = new Gate();
        var app = await BeginStartAsync("a", services => Add(services, form, new App.Service(start: migration.PassAsync)));
        _ = app.StartAsync();
        await migration.ReachedAsync();
        return (app, migration);
    }

    private void Add(IServiceCollection services, Form form, IHostedService earlier)
    {
        var runs = new LeasedRuns();
        services.AddChirpsConsensus(static options => options.Voters = ["a"]).AddSingleton(runs).AddSingleton(earlier);
        if (form == Form.Class)
        {
            AddClass(services);
            return;
        }

        services.AddHostedService(provider => new Caller(runs, stop => PassDelegateAsync(provider.GetRequiredService<ILeases>().WithLeaseTime(LeaseTime), new LeasedWork(runs), stop)));
    }

    /// <summary>Like a <c>BackgroundService</c>, but leaves an exception to the test.</summary>
    private sealed class Caller(LeasedRuns runs, Func<CancellationToken, Task> call) : IHostedService, IDisposable
    {
        private readonly CancellationTokenSource _stop = new();

        public Task StartAsync(CancellationToken cancellationToken)
        {
            runs.Call = call(_stop.Token);
            return Task.CompletedTask;
        }

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            await _stop.CancelAsync();
            await runs.Call.WaitAsync(MeshFixture.WaitTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        public void Dispose() => _stop.Cancel();
    }
}

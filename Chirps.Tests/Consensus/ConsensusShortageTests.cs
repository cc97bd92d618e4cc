using Chirps.Consensus.Leases;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Consensus;

/// <summary>Leases and voters in a process that is blocked, or lacks memory or file descriptors.</summary>
[Trait("Group", "waits")]
public sealed class ConsensusShortageTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData("logger")]
    [InlineData("callback")]
    [Expects(LogEvent.LeaseLost)]
    public async Task Expired_leases_are_canceled_without_the_thread_pool_while_something_blocks(string blocked)
    {
        using var hold = new ThreadHold();
        _mesh.ConfigureServices = services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(new LossLogger(() => Block("logger"))));
        var services = (await _mesh.StartAsync("a")).Services;
        var client = services.GetRequiredService<ConsensusClient>();
        var pausedTicks = 0L;
        await using var holder = new SessionHolder(client, () => SteadyClock.Now() + TimeSpan.FromTicks(Volatile.Read(ref pausedTicks)));
        var leases = new LeaseService(client, holder, services.GetRequiredService<IMesh>(), services.GetRequiredService<Scheduler>());
        var usedPool = new List<Task<bool>>();
        for (var number = 0; number < 3; number++)
        {
            var canceled = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            usedPool.Add(canceled.Task);
            (await leases.AcquireAsync($"job-{number}")).Lost.UnsafeRegister(_ =>
            {
                canceled.SetResult(Thread.CurrentThread.IsThreadPoolThread);
                Block("callback");
            }, null);
        }

        Volatile.Write(ref pausedTicks, TimeSpan.TicksPerHour);

        await hold.Held;
        Assert.DoesNotContain(true, await Task.WhenAll(usedPool).WaitAsync(ConsensusMesh.LongLease));
        hold.Release();

        void Block(string what)
        {
            if (what == blocked)
            {
                hold.Hold();
            }
        }
    }

    [Theory]
    [InlineData("memory")]
    [InlineData("descriptors")]
    [Expects(LogEvent.ReplicaFailed, LogEvent.VoterRestarts, LogEvent.LeasesUnavailable)]
    public async Task A_voter_that_a_shortage_has_stopped_starts_again(string lacking)
    {
        var host = await _mesh.StartAsync("a");
        var first = await ConsensusMesh.Leases(host).AcquireAsync("job");
        await first.DisposeAsync();
        var raft = host.Services.GetRequiredService<LocalReplica>().Running!.Raft;
        Exception failure = lacking == "memory" ? new InsufficientMemoryException() : new IOException("Too many open files", 24);

        raft.Post(RunningReplica.Group, (_, _, _) => throw failure);
        await raft.Failure.WaitAsync(MeshFixture.WaitTimeout);

        await using var second = await ConsensusMesh.Leases(host).AcquireAsync("job").WaitAsync(MeshFixture.WaitTimeout);
        Assert.True(second.Fence > first.Fence);
    }

    private sealed class LossLogger(Action onLoss) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (formatter(state, exception).StartsWith("Lost the lease", StringComparison.Ordinal))
            {
                onLoss();
            }
        }
    }
}

using System.Diagnostics;
using Chirps.Consensus.Leases;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Consensus.Classes;

/// <summary>Runs the classes of leaders, shards and schedules: each run in a new scope of services, and again after a failure. No caller could handle their exceptions.</summary>
internal sealed partial class ClassRunner(LeaseService leases, Scheduler scheduler, ConsensusNode node, IServiceScopeFactory scopes, ILogger<ClassRunner> logger)
{
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    public Task LeadAsync<TLeader>(string name, TimeSpan leaseTime, CancellationToken stopping)
        where TLeader : IMeshLeader
        => HoldAsync<TLeader>(name, work => leases.WithLeaseTime(leaseTime).LeadAsync(name, work, stopping), static (leader, lease, lost) => leader.RunAsync(lease, lost), stopping);

    public Task ShareAsync<TShard>(string name, int shards, TimeSpan leaseTime, CancellationToken stopping)
        where TShard : IMeshShard
    {
        return RepeatAsync<TShard>(name, () => leases.With(leaseTime, isRemote: false).DistributeAsync(name, shards, RunShardAsync, stopping), stopping);

        Task RunShardAsync(int shard, string leaseName, LeaderRunner lead, CancellationToken moved)
            => HoldAsync<TShard>(leaseName, lead, (worker, lease, lost) => worker.RunAsync(shard, lease, lost), moved);
    }

    public Task ScheduleAsync<TJob>(string name, string schedule, ScheduleOptions options, TimeSpan leaseTime, CancellationToken stopping, CancellationToken canceled)
        where TJob : IMeshJob
    {
        var work = scheduler.Prepare(name, schedule, (run, lost) => CallAsync<TJob>(job => job.RunAsync(run, lost)), options);
        return RepeatAsync<TJob>(name, () => scheduler.RunAsync(leases.WithLeaseTime(leaseTime), work, stopping, canceled), stopping);
    }

    private Task HoldAsync<TClass>(string name, LeaderRunner lead, Func<TClass, Lease, CancellationToken, Task> run, CancellationToken stopping)
        where TClass : notnull
    {
        return RepeatAsync<TClass>(name, () => lead(RunAsync), stopping);

        async Task RunAsync(Lease lease, CancellationToken lost)
        {
            stopping.ThrowIfCancellationRequested();
            var startedAt = Stopwatch.GetTimestamp();
            try
            {
                await CallAsync<TClass>(instance => run(instance, lease, lost)).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested || lease.WasLost)
            {
                // The run has ended as it should. LeadAsync decides whether to wait in line again.
            }
            catch (Exception exception)
            {
                throw new RunFailedException(exception, Stopwatch.GetElapsedTime(startedAt));
            }
        }
    }

    /// <summary>Takes part in the work until that returns or the node stops. Failures of Chirps, such as a limit of the voters, are repeated like those of the class.</summary>
    private async Task RepeatAsync<TClass>(string name, Func<Task> takePart, CancellationToken stopping)
    {
        var pause = TimeSpan.Zero;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await takePart().ConfigureAwait(false);
                return;
            }
            catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
            {
                return; // the node stops
            }
            catch (Exception exception)
            {
                var run = exception as RunFailedException;
                pause = run?.Duration > _backoff.Max ? _backoff.First : _backoff.Next(pause);
                node.Metrics.ClassFailed();
                node.Setbacks.Add(name, $"threw {(run?.InnerException ?? exception).GetType().Name}");
                LogFailed(logger, run?.InnerException ?? exception, typeof(TClass).Name, name, pause);
            }

            await Task.Delay(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CallAsync<TClass>(Func<TClass, Task> call)
        where TClass : notnull
    {
        var scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await call(scope.ServiceProvider.GetRequiredService<TClass>()).ConfigureAwait(false);
        }
    }

    [LoggerMessage(6110, LogLevel.Error, "{ClassName} failed for the lease {Name}. This node tries again after {Pause}")]
    private static partial void LogFailed(ILogger logger, Exception exception, string className, string name, TimeSpan pause);

    /// <summary>Wraps an exception of the class, so that a timeout of its <c>HttpClient</c>, for example, is not taken for the stop of the node.</summary>
    private sealed class RunFailedException(Exception cause, TimeSpan duration) : Exception(null, cause)
    {
        public TimeSpan Duration => duration;
    }
}

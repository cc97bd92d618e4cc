using Chirps.Consensus.Voting;

namespace Chirps.Consensus.Schedules;

/// <summary>Runs scheduled work. When an occurrence is due, all nodes wait in line for its lease: the first one runs it, and the others find it done, or repeat it if the first one has died.</summary>
internal sealed partial class Scheduler(RunStore store, VoterNode node, TimeProvider hostTime, ILogger<Scheduler> logger)
{
    /// <summary>Timers follow neither a clock that is set nor a suspended machine, so the time of day is read again after this time.</summary>
    private static readonly TimeSpan _longestSleep = TimeSpan.FromMinutes(1);

    /// <summary>How long a finished run can take to be stored after the caller has canceled.</summary>
    private static readonly TimeSpan _storeTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Clocks that differ by more than this are reported.</summary>
    private static readonly TimeSpan _clockTolerance = TimeSpan.FromMinutes(10);

    /// <summary>Runs the occurrences of a schedule until canceled.</summary>
    public async Task RunAsync(ILeases leases, string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, ScheduleOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        ArgumentNullException.ThrowIfNull(options);
        var time = options.TimeProvider ?? hostTime;
        var cron = new CronSchedule(schedule, options.TimeZone, time.GetUtcNow());
        while (true)
        {
            var (stored, version) = await store.ReadProgressAsync(name, cancellationToken).ConfigureAwait(false);
            var now = time.GetUtcNow();
            if (stored?.DoneUntil - now > _clockTolerance)
            {
                LogAhead(logger, name, stored!.DoneUntil);
            }

            switch (cron.Decide(now, stored))
            {
                case ScheduleStep.Begin begin:
                    await store.ReplaceProgressAsync(name, begin.Progress, version, cancellationToken).ConfigureAwait(false);
                    break;
                case ScheduleStep.Wait wait:
                    await SleepAsync(wait.Until, time, cancellationToken).ConfigureAwait(false);
                    break;
                default:
                    await RunIfDueAsync().ConfigureAwait(false);
                    break;
            }
        }

        async Task RunIfDueAsync()
        {
            var lease = await leases.AcquireAsync(name, cancellationToken).ConfigureAwait(false);
            await using var released = lease.ConfigureAwait(false);
            var (stored, _) = await store.ReadProgressAsync(name, cancellationToken).ConfigureAwait(false);
            if (cron.Decide(time.GetUtcNow(), stored) is not ScheduleStep.Run run || !lease.IsHeld)
            {
                return;
            }

            var isFinished = await WorkAsync(new ScheduledRun(run.DueAt, lease), work, cancellationToken).ConfigureAwait(false);
            if (isFinished)
            {
                using var timeout = new CancellationTokenSource();
                using var stopping = cancellationToken.Register(() => timeout.CancelAfter(_storeTimeout));
                await store.AdvanceAsync(name, run.Progress, timeout.Token).ConfigureAwait(false);
            }
        }
    }

    private static async Task SleepAsync(DateTimeOffset until, TimeProvider time, CancellationToken cancellationToken)
    {
        for (var left = until - time.GetUtcNow(); left > TimeSpan.Zero; left = until - time.GetUtcNow())
        {
            // Rounded up, because a timer takes whole milliseconds.
            var pause = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Min(left.TotalMilliseconds, _longestSleep.TotalMilliseconds)));
            var timer = Task.Delay(pause, time, cancellationToken);

            // A test may have advanced its clock just before the timer was created.
            if (time.GetUtcNow() < until)
            {
                await timer.ConfigureAwait(false);
            }
        }
    }

    /// <returns>Whether the occurrence is finished. Work that was interrupted is not, even if it has returned without an exception.</returns>
    private async Task<bool> WorkAsync(ScheduledRun run, Func<ScheduledRun, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, run.Lease.Lost);
        node.Metrics.RunStarted();
        LogStarted(logger, run.Lease.Name, run.DueAt);
        try
        {
            await work(run, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (IsInterrupted())
        {
            // Reported below.
        }
        catch (Exception exception)
        {
            // Rethrowing would stop this host, and then each host that repeats the occurrence.
            node.Metrics.RunFailed();
            LogFailed(logger, exception, run.Lease.Name, run.DueAt);
        }

        if (IsInterrupted())
        {
            LogInterrupted(logger, run.Lease.Name, run.DueAt);
            return false;
        }

        return true;

        bool IsInterrupted() => cancellationToken.IsCancellationRequested || run.Lease.Lost.IsCancellationRequested || !run.Lease.IsHeld;
    }

    [LoggerMessage(6100, LogLevel.Information, "Schedule {Name}: running the occurrence of {DueAt:O}")]
    private static partial void LogStarted(ILogger logger, string name, DateTimeOffset dueAt);

    [LoggerMessage(6101, LogLevel.Error, "Schedule {Name}: the occurrence of {DueAt:O} failed")]
    private static partial void LogFailed(ILogger logger, Exception exception, string name, DateTimeOffset dueAt);

    [LoggerMessage(6102, LogLevel.Information, "Schedule {Name}: the occurrence of {DueAt:O} was interrupted, because the node stops or has lost the lease. It will be repeated")]
    private static partial void LogInterrupted(ILogger logger, string name, DateTimeOffset dueAt);

    [LoggerMessage(6103, LogLevel.Warning, "Schedule {Name} has already run until {DoneUntil:O}, which is in the future. Check the clocks of the nodes. To run it before that time, give it another name")]
    private static partial void LogAhead(ILogger logger, string name, DateTimeOffset doneUntil);
}

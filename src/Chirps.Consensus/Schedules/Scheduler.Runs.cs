using Chirps.Hosting.Schedules;

namespace Chirps.Consensus.Schedules;

/// <content>One run, by the holder of the lease. It is stored as open before it begins, because a process that crashes can store nothing.</content>
internal sealed partial class Scheduler
{
    private const int CrashesMax = 4;

    /// <summary>How long a schedule pauses whose runs keep crashing. Only one that is due more often pauses, and counts the crashes of several occurrences together.</summary>
    private static readonly TimeSpan _crashPause = TimeSpan.FromMinutes(10);

    /// <summary>How long the beginning or the end of a run can take to be stored after the caller has canceled: the lease time, within these bounds.</summary>
    private static readonly (TimeSpan Min, TimeSpan Max) _storeTimeout = (TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));

    private static readonly TimeSpan _longRunMin = TimeSpan.FromMinutes(1);

    /// <summary>A job that runs every few seconds misses some occurrences in every restart.</summary>
    private static readonly TimeSpan _reportedGapMin = TimeSpan.FromMinutes(1);

    /// <summary>Once set, this node waits before each run. It would otherwise repeat the failed one at once.</summary>
    private volatile bool _hasFailedInStop;

    private async Task RunIfDueAsync(ScheduledWork schedule, Lease lease, CancellationToken draining, CancellationToken cancellationToken)
    {
        var (stored, version) = await store.ReadProgressAsync(lease.Name, draining).ConfigureAwait(false);
        if (stored is null || schedule.Cron.Decide(schedule.Time.GetUtcNow(), stored) is not ScheduleStep.Run due || !lease.IsHeld)
        {
            return;
        }

        if (stored.Open is { Fences.Count: > 0 } crashed)
        {
            LogCrashed(logger, lease.Name, crashed.Fences.Count, crashed.DueAt);
        }

        var failingSince = stored.FailingSince ?? due.DueAt;
        var failed = due.Progress with { FailingSince = failingSince };
        if (due.Progress.Next - due.DueAt < _crashPause)
        {
            stored = stored.CarryOverTo(due.DueAt);
            long[] inARow = [.. stored.Earlier ?? [], .. stored.OpenRunsOf(due.DueAt)];
            if (inARow.Length >= CrashesMax)
            {
                await PauseAsync(schedule, inARow, failingSince, cancellationToken).ConfigureAwait(false);
                return;
            }
        }

        var crashes = stored.OpenRunsOf(due.DueAt).Count;
        if (crashes >= CrashesMax)
        {
            node.Metrics.RunGivenUp();
            LogGivenUp(logger, lease.Name, due.DueAt, crashes);
            await store.AdvanceAsync(lease.Name, failed, cancellationToken).ConfigureAwait(false);
            return;
        }

        var timeout = TimeSpan.FromTicks(Math.Clamp(lease.Time.Ticks, _storeTimeout.Min.Ticks, _storeTimeout.Max.Ticks));
        using var storing = new CancellationTokenSource();
        using var stopping = cancellationToken.Register(() => storing.CancelAfter(timeout));
        var mayRun = await TryOpenAsync(lease.Name, stored.WithRun(due.DueAt, lease.Fence), version, storing.Token).ConfigureAwait(false);
        if (!mayRun || IsInterrupted(lease, draining) || cancellationToken.IsCancellationRequested)
        {
            await WithdrawAsync(lease, storing.Token).ConfigureAwait(false);
            return;
        }

        var first = schedule.Cron.NextAfter(stored.DoneUntil);
        var run = new ScheduledRun(due.DueAt, lease) { Attempt = crashes + 1, MissedSince = first < due.DueAt ? first : null };
        if (due.DueAt - first >= _reportedGapMin)
        {
            LogMissed(logger, lease.Name, first, due.DueAt);
        }

        using var watch = WarnIfLong(run, due.Progress.Next);
        var working = Task.Run(() => WorkAsync(run, schedule.Work, cancellationToken), CancellationToken.None);
        try
        {
            // A stop withdraws the run at once, because the process may be killed before the work ends.
            await ((Task)working).WaitAsync(draining).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!working.IsCompleted || await working.ConfigureAwait(false) == RunEnd.Interrupted)
            {
                await WithdrawAsync(lease, storing.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            var end = await working.ConfigureAwait(false);
            if (end != RunEnd.Interrupted)
            {
                await store.AdvanceAsync(lease.Name, end == RunEnd.Failed ? failed : due.Progress, storing.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A run that hangs keeps its lease, and so stops the schedule on all nodes.</summary>
    private GuardedTimer WarnIfLong(ScheduledRun run, DateTimeOffset? next)
    {
        var interval = (next - run.DueAt).GetValueOrDefault();
        var limit = TimeSpan.FromMilliseconds(Math.Clamp(interval.TotalMilliseconds, _longRunMin.TotalMilliseconds, int.MaxValue));
        var timer = new GuardedTimer(() => LogLong(logger, run.Lease.Name, run.DueAt, limit), logger, hostTime);
        timer.Change(limit, Timeout.InfiniteTimeSpan);
        return timer;
    }

    /// <summary>Skips the next occurrences. It forgets only one crash, so that the next one pauses the schedule again.</summary>
    private Task PauseAsync(ScheduledWork schedule, long[] crashes, DateTimeOffset failingSince, CancellationToken cancellationToken)
    {
        var until = schedule.Time.GetUtcNow() + _crashPause;
        node.Metrics.RunGivenUp();
        node.Setbacks.Add(schedule.Name, "ended its process", crashes.Length);
        LogPaused(logger, schedule.Name, until, crashes.Length);
        var paused = schedule.Cron.ProgressAt(until) with { Earlier = crashes[^(CrashesMax - 1)..], FailingSince = failingSince };
        return store.AdvanceAsync(schedule.Name, paused, cancellationToken);
    }

    /// <returns>Whether the run may begin. It may not if the progress has changed since it was read.</returns>
    private async Task<bool> TryOpenAsync(string name, ScheduleProgress progress, long version, CancellationToken cancellationToken)
    {
        try
        {
            return await store.ReplaceProgressAsync(name, progress, version, cancellationToken).ConfigureAwait(false);
        }
        catch (ConsensusLimitException)
        {
            // Other values have filled the voters. A run that is not counted is better than none.
            return true;
        }
    }

    /// <summary>Withdraws a run before its lease is released, so that the next holder does not take it for a crash.</summary>
    private async Task WithdrawAsync(Lease lease, CancellationToken cancellationToken)
    {
        if (lease.HasExpired)
        {
            // The voters may stay out of reach for long, and this node would report the lease as held meanwhile.
            await lease.DisposeAsync().ConfigureAwait(false);
        }

        await store.WithdrawRunAsync(lease.Name, lease.Fence, cancellationToken).ConfigureAwait(false);
    }

    private async Task<RunEnd> WorkAsync(ScheduledRun run, Func<ScheduledRun, CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(run.Lease.Lost);
        using var link = either.CancelGuardedWith(logger, cancellationToken);
        node.Metrics.RunStarted();
        LogStarted(logger, run.Lease.Name, run.DueAt);
        var end = RunEnd.Succeeded;
        try
        {
            // If the job could release the lease, the next holder would find its run open, and repeat it.
            run.Lease.IsLent = true;
            await work(run, either.Token).ConfigureAwait(false);
            if (run.Lease.IsHeld)
            {
                node.Setbacks.Clear(run.Lease.Name);
            }
        }
        catch (OperationCanceledException) when (IsInterrupted(run.Lease, cancellationToken))
        {
            // Reported below.
        }
        catch (Exception exception) when (lifeCycle.AreServicesEnding())
        {
            // The job may have given up at ApplicationStopping, or have lost a service.
            _hasFailedInStop = true;
            LogInterrupted(logger, exception, run.Lease.Name, run.DueAt);
            return RunEnd.Interrupted;
        }
        catch (Exception exception)
        {
            // Rethrowing would stop this host, and then each host that repeats the occurrence.
            node.Metrics.RunFailed();
            end = RunEnd.Failed;
            LogFailed(logger, exception, run.Lease.Name, run.DueAt);
        }
        finally
        {
            run.Lease.IsLent = false;
        }

        if (IsInterrupted(run.Lease, cancellationToken))
        {
            LogInterrupted(logger, exception: null, run.Lease.Name, run.DueAt);
            return RunEnd.Interrupted;
        }

        return end;
    }

    private static bool IsInterrupted(Lease lease, CancellationToken cancellationToken) => cancellationToken.IsCancellationRequested || !lease.IsHeld;

    private enum RunEnd
    {
        Succeeded,
        Failed,

        /// <summary>The occurrence is not finished, even if the work has returned without an exception.</summary>
        Interrupted,
    }
}

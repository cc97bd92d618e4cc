using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Chirps.Hosting.Schedules;

namespace Chirps.Consensus.Schedules;

/// <summary>
/// Runs scheduled work. When an occurrence is due, all nodes wait in line for its lease: the first one runs it, and the others find it done, or repeat it if the first one has died.
/// </summary>
internal sealed partial class Scheduler(RunStore store, ConsensusNode node, HandlerLifeCycle lifeCycle, TimeProvider hostTime, ILogger<Scheduler> logger)
{
    /// <summary>After this time, the clock and the progress are read again: the clock may have been set, or a node with another expression may have left a run unfinished.</summary>
    private static readonly TimeSpan _longestSleep = TimeSpan.FromSeconds(10);

    /// <summary>How often progress that lies in the future is read again, because an operator may rewind it.</summary>
    private static readonly TimeSpan _rereadPeriod = TimeSpan.FromSeconds(2);

    /// <summary>Clocks that differ by more than this are reported.</summary>
    private static readonly TimeSpan _clockTolerance = TimeSpan.FromMinutes(10);

    private bool _hasWarnedOfDisks;

    public RunStore Store => store;

    /// <summary>Checks a schedule, which counts as started from now on.</summary>
    /// <exception cref="ArgumentException">The expression is invalid, or never occurs.</exception>
    public ScheduledWork Prepare(string name, string schedule, Func<ScheduledRun, CancellationToken, Task> work, ScheduleOptions options)
    {
        ArgumentNullException.ThrowIfNull(work);
        ArgumentNullException.ThrowIfNull(options);
        var time = options.TimeProvider ?? hostTime;
        var cron = new CronSchedule(schedule, options.TimeZone, time.GetUtcNow());
        if (cron.RestrictsBothDays)
        {
            LogBothDays(logger, name, schedule);
        }

        var plain = new ScheduledWork(name, cron, time, work);
        return options.Retry?.ToRule(logger) is { } rule ? plain with { Work = (run, token) => RetryAsync(plain, rule, run, token) } : plain;
    }

    /// <summary>Runs the occurrences of a schedule until canceled.</summary>
    /// <param name="leases">Grants the lease of each run.</param>
    /// <param name="schedule">The schedule.</param>
    /// <param name="draining">Ends the schedule, but lets a run finish. Cancel it with or before <paramref name="cancellationToken"/>.</param>
    /// <param name="cancellationToken">Cancels a run.</param>
    public async Task RunAsync(ILeases leases, ScheduledWork schedule, CancellationToken draining, CancellationToken cancellationToken)
    {
        try
        {
            await FollowAsync(leases, schedule, draining, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            node.FailingSchedules.Set(schedule, since: null);
        }
    }

    private async Task FollowAsync(ILeases leases, ScheduledWork schedule, CancellationToken draining, CancellationToken cancellationToken)
    {
        var (name, cron, time, _) = schedule;
        var wasAhead = false;
        ScheduleProgress? known = null;
        while (true)
        {
            draining.ThrowIfCancellationRequested();
            if (_hasFailedInStop)
            {
                await Task.Delay(_longestSleep, draining).ConfigureAwait(false);
            }

            var (stored, version) = await store.ReadProgressAsync(name, draining).ConfigureAwait(false);
            WarnOfTemporaryDisks(name);
            var now = time.GetUtcNow();
            var isAhead = stored?.DoneUntil - now > _clockTolerance + (stored?.Earlier is null ? TimeSpan.Zero : _crashPause);
            if (isAhead && !wasAhead)
            {
                LogAhead(logger, name, stored!.DoneUntil);
            }

            wasAhead = isAhead;
            node.FailingSchedules.Set(schedule, stored?.FailingSince);

            // A schedule that was retired while in use continues where it was, and does not repeat an occurrence.
            known = stored ?? known;
            switch (stored is null && known is not null ? new ScheduleStep.Begin(known) : cron.Decide(now, stored))
            {
                case ScheduleStep.Begin begin:
                    var progress = begin.Progress == known ? known : begin.Progress with { HasNoRun = true };
                    await store.ReplaceProgressAsync(name, progress, version, draining).ConfigureAwait(false);
                    break;
                case ScheduleStep.Wait wait when stored?.DoneUntil > now && wait.Until - now > _rereadPeriod:
                    await Task.Delay(_rereadPeriod, hostTime, draining).ConfigureAwait(false);
                    break;
                case ScheduleStep.Wait wait:
                    await SleepAsync(now, wait.Until, time, draining).ConfigureAwait(false);
                    break;
                case ScheduleStep.Run run:
                    await RunUnderLeaseAsync(leases, schedule, draining, cancellationToken).ConfigureAwait(false);
                    known = run.Progress;
                    break;
            }
        }
    }

    /// <summary>Warns once for all schedules of this node. Call it after an answer of the voters, so that they are known.</summary>
    private void WarnOfTemporaryDisks(string name)
    {
        var (voters, mesh) = (node.Group.Voters, node.Group.Mesh);
        var areTemporary = voters.Count > 0 && voters.All(voter => DiskRules.IsTemporary(voter, mesh));
        if (areTemporary && !Interlocked.Exchange(ref _hasWarnedOfDisks, true))
        {
            LogTemporaryDisks(logger, name);
        }
    }

    private async Task RunUnderLeaseAsync(ILeases leases, ScheduledWork schedule, CancellationToken draining, CancellationToken cancellationToken)
    {
        TimeSpan pause;
        var lease = await leases.AcquireAsync(schedule.Name, draining).ConfigureAwait(false);
        await using (lease.ConfigureAwait(false))
        {
            await RunIfDueAsync(schedule, lease, draining, cancellationToken).ConfigureAwait(false);
            pause = lease.WasLost && !draining.IsCancellationRequested ? node.PauseAfterLoss(lease) : TimeSpan.Zero;
        }

        await Task.Delay(pause, draining).ConfigureAwait(false);
    }

    private static Task SleepAsync(DateTimeOffset from, DateTimeOffset until, TimeProvider time, CancellationToken cancellationToken)
    {
        // Rounded up, because a timer takes whole milliseconds.
        var pause = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Min((until - from).TotalMilliseconds, _longestSleep.TotalMilliseconds)));
        var timer = Task.Delay(pause, time, cancellationToken);

        // A test may have set its clock just before the timer was created.
        var now = time.GetUtcNow();
        return from <= now && now < from + pause ? timer : Task.CompletedTask;
    }
}

using Chirps.Channels.Retries;

namespace Chirps.Consensus.Schedules;

/// <content>The retries of a job that throws. They are all part of one run, so another node begins them again after a stop or a crash.</content>
internal sealed partial class Scheduler
{
    private async Task RetryAsync(ScheduledWork schedule, RetryRule rule, ScheduledRun run, CancellationToken cancellationToken)
    {
        DateTimeOffset? since = null;
        for (var attempt = 1; ; attempt = RetryRule.Next(attempt))
        {
            try
            {
                await schedule.Work(run, cancellationToken).ConfigureAwait(false);
                return;
            }
            catch (Exception exception) when (!IsInterrupted(run.Lease, cancellationToken) && !lifeCycle.AreServicesEnding())
            {
                var now = schedule.Time.GetUtcNow();
                since ??= now;
                if (rule.PauseAfter(attempt, now - since.Value, Random.Shared.NextDouble(), rule.Choose(exception)) is not { } pause || pause >= schedule.Cron.NextAfter(run.DueAt) - now)
                {
                    throw;
                }

                LogRetry(logger, exception, schedule.Name, run.DueAt, pause);
                await PauseUntilAsync(now + pause, schedule.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task PauseUntilAsync(DateTimeOffset until, TimeProvider time, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(lifeCycle.Stopping, cancellationToken);
        for (var now = time.GetUtcNow(); now < until; now = time.GetUtcNow())
        {
            await SleepAsync(now, until, time, either.Token).ConfigureAwait(false);
        }
    }
}

using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;

namespace Chirps.Channels.Timed;

/// <summary>Follows the channel of one day for its owner: forwards its messages when they are due, and deletes it when the day is over.</summary>
internal sealed class DayWorker(ReadServices services, StoreLink link, StoreClock clock, DateOnly day, ChangeSignal caughtUp)
{
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(10);

    /// <summary>While messages keep arriving, each read gets those of this time.</summary>
    private static readonly TimeSpan _readPause = TimeSpan.FromMilliseconds(50);

    private readonly long _dayEnd = new DateTimeOffset(day.AddDays(1), TimeOnly.MinValue, TimeSpan.Zero).ToUnixTimeMilliseconds();
    private readonly ForwardPlan _plan = new();
    private readonly Forwarding _forwarding = new(link);
    private long _firstDue = long.MaxValue;
    private volatile string? _failure;
    private volatile bool _hasCaughtUp;

    /// <summary>Whether it has had its first turn, so that the messages of the next day may follow.</summary>
    public bool HasCaughtUp => _hasCaughtUp;

    /// <summary>The due time of the first waiting message, in milliseconds since 1970; the greatest number if there is none.</summary>
    public long FirstDue => Volatile.Read(ref _firstDue);

    /// <summary>Why the last round has left messages behind.</summary>
    public string? Failure => _failure;

    /// <summary>Runs until the channel is deleted, or the token is canceled.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var log = new DayLog(services, day) { ReportsGaps = true };
        while (!stopping.IsCancellationRequested)
        {
            var reconnected = services.ServerChanged;
            try
            {
                if (!await StepAsync(services.Source.Required(), log, reconnected, stopping).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (StoreException missing) when (missing.Fault == StoreFault.NoChannel)
            {
                // The owner creates it again if it is still needed.
                link.Forget(log.Channel);
                return;
            }
            catch (Exception exception)
            {
                _failure = exception.Message;
                if (log.Cursor.IsUnreadable)
                {
                    CatchUp();
                }

                await log.Cursor.RecoverAsync(exception, reconnected, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <returns><see langword="false"/> if the channel was deleted.</returns>
    private async Task<bool> StepAsync(IChannelStore store, DayLog log, Task reconnected, CancellationToken stopping)
    {
        if (!_hasCaughtUp)
        {
            await log.ReadToEndAsync(store, stopping).ConfigureAwait(false);
        }

        var hasMore = await log.ReadMoreAsync(store, stopping).ConfigureAwait(false);
        Volatile.Write(ref _firstDue, log.Waiting.FirstDue ?? long.MaxValue);
        var now = clock.Estimate.ToUnixTimeMilliseconds();
        var nextRound = _plan.NextRound(log.Waiting, now);
        if (nextRound <= now)
        {
            await RunRoundAsync(store, log, stopping).ConfigureAwait(false);
            log.Cursor.Succeed();
            CatchUp();
            return true;
        }

        log.Cursor.Succeed();
        CatchUp();
        if (hasMore)
        {
            return true;
        }

        if (ForwardPlan.IsFinished(log.Waiting, _dayEnd, now) && await TryDeleteAsync(store, log, stopping).ConfigureAwait(false))
        {
            return false;
        }

        var pause = TimeSpan.FromMilliseconds(Math.Clamp(nextRound - now ?? long.MaxValue, 1, _longestPause.TotalMilliseconds));
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var timer = services.PauseAsync(pause, [], waiting.Token);
        await services.PauseAsync(_readPause, [timer], stopping).ConfigureAwait(false);
        await log.Cursor.WaitAsync(store, log.Next, [timer, reconnected], [], stopping).ConfigureAwait(false);
        await waiting.CancelAsync().ConfigureAwait(false);
        return true;
    }

    private async Task RunRoundAsync(IChannelStore store, DayLog log, CancellationToken stopping)
    {
        var now = (await clock.ReadAsync(store, stopping).ConfigureAwait(false)).ToUnixTimeMilliseconds();
        await link.MoveCommittedAsync(log.Channel, stopping).ConfigureAwait(false);
        await log.ReadToEndAsync(store, stopping).ConfigureAwait(false);
        foreach (var batch in _plan.Batches(log.Waiting, now))
        {
            Volatile.Write(ref _firstDue, DelayedId.DueOf(batch[0].Id));
            var refused = await _forwarding.ForwardAsync(store, log, batch, stopping).ConfigureAwait(false);
            refused.ForEach(one => _plan.Postpone(one.Id, clock.Estimate.ToUnixTimeMilliseconds()));
            if (refused.Count > 0)
            {
                _failure = refused[0].Why;
            }
        }

        // Messages leave the set only by their records, so a store that loses those gets the messages again.
        await log.ReadToEndAsync(store, stopping).ConfigureAwait(false);
        if (!log.Waiting.DueAt(now).Any())
        {
            _failure = null;
        }
    }

    private async Task<bool> TryDeleteAsync(IChannelStore store, DayLog log, CancellationToken stopping)
    {
        try
        {
            return await store.DeleteIfUnchangedAsync(log.Channel, log.Next, stopping).ConfigureAwait(false);
        }
        catch (StoreException refusal) when (refusal.Fault == StoreFault.Refused)
        {
            // Some accounts may not delete channels.
            return false;
        }
        finally
        {
            link.Forget(log.Channel);
        }
    }

    private void CatchUp()
    {
        if (!_hasCaughtUp)
        {
            _hasCaughtUp = true;
            caughtUp.Raise();
        }
    }
}

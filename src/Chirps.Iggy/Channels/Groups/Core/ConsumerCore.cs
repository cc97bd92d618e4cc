using Chirps.Channels.Retries;

namespace Chirps.Channels.Groups.Core;

/// <summary>
/// Decides what one member of a group starts, retries and gives up. It gets claims, results and the time, and does no I/O. Times are monotonic milliseconds. Not thread-safe.
/// </summary>
internal sealed partial class ConsumerCore(ConsumerSettings settings)
{
    private readonly List<IClaimedPartition> _partitions = [];
    private readonly HashSet<Attempt> _running = [];

    /// <summary>A message on its last chance, which waits for the running ones, or runs.</summary>
    private Attempt? _alone;

    private int _failingKeys;
    private int _turn;

    public IReadOnlyList<IClaimedPartition> Partitions => _partitions;

    public IReadOnlySet<Attempt> Running => _running;

    public void Add(IClaimedPartition partition) => _partitions.Add(partition);

    /// <summary>Returns the next attempt, which now counts as running. Call it after every change, until it returns <see langword="null"/>.</summary>
    public Attempt? TryStart(long now)
    {
        // The next owner of a moving partition makes such an attempt.
        if (_alone is { Partition.IsRevoked: true } && !_running.Contains(_alone))
        {
            _alone = null;
        }

        while (_alone is null && _running.Count < settings.Concurrency && TryTake(now) is { } attempt)
        {
            if (!attempt.IsLastChance)
            {
                return Start(attempt, now);
            }

            _alone = attempt.Partition.IsRevoked ? null : attempt;
        }

        return _alone is { } alone && !_running.Contains(alone) && _running.All(static attempt => attempt.IsStuck) ? Start(alone, now) : null;
    }

    /// <summary>Judges a failure. The attempt must still be ended.</summary>
    public Verdict Fail(Attempt attempt, RetryChoice choice, bool isStopping, long now, double chance)
    {
        var key = attempt.Key;
        if (!attempt.HasCrashedTooOften)
        {
            key.Attempts = attempt.Number;
            key.Acquit();
        }

        if (!choice.IsFinal)
        {
            CountFailingKeys();
            if (choice.Pause is null && key.FailingSince is null)
            {
                _streak = (_streak.Keys + 1, _streak.Since ?? now);
            }

            attempt.Partition.Work.CountFailure(key, now);
            key.PausedUntil = now + (long?)choice.Pause?.TotalMilliseconds;
        }

        var verdict = settings.Retry.Judge(new Failure(key.Attempts, TimeSpan.FromMilliseconds(now - key.FailingSince ?? 0), choice, chance)
        {
            Extended = TimeSpan.FromMilliseconds(key.Extended),
            FailingKeys = CountFailingKeys(),
            IsStopping = isStopping,
        });
        key.Extended = (long)verdict.Extended.TotalMilliseconds;
        return verdict;
    }

    /// <summary>Ends an attempt whose message is processed: handled, given up, or meant for another group.</summary>
    public void Finish(Attempt attempt, bool isHandled, long now)
    {
        End(attempt);
        LeaveIfLate(attempt, now);
        attempt.Partition.Work.Finish(attempt.Key, isHandled);
        if (isHandled)
        {
            (_streak, _declinedAt) = (default, null);
        }
    }

    /// <summary>Ends an attempt, and schedules the next one.</summary>
    public void Retry(Attempt attempt, long at)
    {
        End(attempt);
        attempt.Partition.Work.Retry(attempt.Key, at);
    }

    /// <summary>Ends an attempt without a result. Its key waits for <see cref="PartitionWork.Offer"/>.</summary>
    public void Defer(Attempt attempt)
    {
        End(attempt);
        attempt.Key.Acquit();
        attempt.Partition.Work.Defer(attempt.Key);
    }

    /// <summary>Also ends the streak if none is left.</summary>
    private int CountFailingKeys()
    {
        _failingKeys = _partitions.Sum(static partition => partition.Work.FailingKeys);
        if (_failingKeys == 0)
        {
            _streak = default;
        }

        return _failingKeys;
    }

    /// <summary>Takes the next message that can be handled, from each partition in turn.</summary>
    private Attempt? TryTake(long now)
    {
        for (var tried = 0; tried < _partitions.Count; tried++)
        {
            _turn = (_turn + 1) % _partitions.Count;
            var partition = _partitions[_turn];
            if (!partition.Work.HasWaiting || IsDraining(partition) || !partition.MayServe || TryTake(partition, now) is not { } key)
            {
                continue;
            }

            try
            {
                _running.EnsureCapacity(_running.Count + 1);
                return new Attempt(partition, key);
            }
            catch (OutOfMemoryException)
            {
                partition.Work.Retry(key, now + WatchMilliseconds);
            }
        }

        return null;
    }

    private KeyQueue? TryTake(IClaimedPartition partition, long now)
    {
        while (partition.Work.TryStart(now, RetryRule.IsOutage(_failingKeys)) is { } key)
        {
            if (!IsLeftToNext(partition, key))
            {
                return key;
            }

            partition.Work.Defer(key);
        }

        return null;
    }

    private Attempt Start(Attempt attempt, long now)
    {
        attempt.StartedAt = now;
        _running.Add(attempt);
        return attempt;
    }

    private void End(Attempt attempt)
    {
        _running.Remove(attempt);
        StopAwaiting(attempt);
        if (_alone == attempt)
        {
            _alone = null;
        }
    }
}

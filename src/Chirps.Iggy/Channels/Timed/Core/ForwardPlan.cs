namespace Chirps.Channels.Timed.Core;

/// <summary>Decides when the messages of one day are forwarded, and in which batches. Times are milliseconds since 1970 on the store's clock.</summary>
/// <remarks>
/// A round has four steps: read the store's clock, read the channel to its end, publish <see cref="Batches"/>, and record that.
/// So a cancellation that was stored before the due time is always known, whichever nodes run rounds at the same time.
/// </remarks>
internal sealed class ForwardPlan
{
    public const int BatchMessages = 4096;
    public const int BatchBytes = 4 * 1024 * 1024;

    /// <summary>The time between two rounds, which limits the requests while messages fall due one by one.</summary>
    public const long RoundMilliseconds = 100;

    /// <summary>The pause for the messages of a channel that has refused them.</summary>
    public const long RetryMilliseconds = 5000;

    /// <summary>After the end of a day, slow clocks and transactions still add messages to it for a while.</summary>
    public const long GraceMilliseconds = 10 * 60_000;

    private readonly HashSet<Guid> _postponed = [];
    private long _retryAt;
    private long _lastRound = long.MinValue;

    /// <summary>Returns when the next round should begin; <see langword="null"/> if nothing waits.</summary>
    public long? NextRound(WaitingSet waiting, long now)
    {
        long? retry = _postponed.Any(waiting.Contains) ? _retryAt : null;
        var firstDue = retry is null ? waiting.FirstDue : waiting.FirstDueAmong(id => !_postponed.Contains(id));
        long?[] times = [firstDue, retry];
        if (times.Min() is not { } first)
        {
            return null;
        }

        var isClockSetBack = now < _lastRound;
        return isClockSetBack ? now : Math.Max(first, _lastRound + RoundMilliseconds);
    }

    /// <summary>Begins a round, and returns what it forwards.</summary>
    /// <param name="waiting">The messages, according to all records that were stored before <paramref name="now"/>.</param>
    /// <param name="now">A time that the store has reported.</param>
    public List<WaitingMessage[]> Batches(WaitingSet waiting, long now)
    {
        // A clock that was set back must not prolong the pause.
        if (now >= _retryAt || now < _retryAt - RetryMilliseconds)
        {
            _postponed.Clear();
        }

        _lastRound = now;
        return [.. Split(waiting.DueAt(now).Where(message => !_postponed.Contains(message.Id)))];
    }

    /// <summary>Leaves out a message for a while, so that it does not delay those of other channels.</summary>
    public void Postpone(Guid id, long now)
    {
        if (_postponed.Count == 0)
        {
            _retryAt = now + RetryMilliseconds;
        }

        _postponed.Add(id);
    }

    /// <summary>Whether the channel of a day can be deleted.</summary>
    public static bool IsFinished(WaitingSet waiting, long dayEnd, long now) => waiting.Count == 0 && now >= dayEnd + GraceMilliseconds;

    /// <summary>Splits messages into batches that fit into memory.</summary>
    public static IEnumerable<WaitingMessage[]> Split(IEnumerable<WaitingMessage> messages, int countMax = BatchMessages)
    {
        var batch = new List<WaitingMessage>();
        var bytes = 0L;
        foreach (var message in messages)
        {
            if (batch.Count == countMax || (batch.Count > 0 && bytes + message.Bytes > BatchBytes))
            {
                yield return [.. batch];
                batch.Clear();
                bytes = 0;
            }

            batch.Add(message);
            bytes += message.Bytes;
        }

        if (batch.Count > 0)
        {
            yield return [.. batch];
        }
    }
}

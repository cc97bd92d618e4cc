using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging;

namespace Chirps.Postgres;

/// <summary>
/// Moves the messages that applications have committed into their channels. Only EF Core reports a commit, so this node asks often while its own transactions are open. Every node also moves
/// what its slow poll finds, which covers a node that has died. Thread-safe.
/// </summary>
internal sealed partial class PendingMover : IAsyncDisposable
{
    /// <summary>Further transactions are not watched. Their messages move with those of the others, or after the next poll.</summary>
    private const int WatchedMax = 1024;

    private const int WatchMilliseconds = 60_000;
    private const int SightingsMax = 86_400;

    private static readonly TimeSpan _commitTime = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan _longestPause = TimeSpan.FromMilliseconds(50);

    /// <summary>A message that has waited this long is reported.</summary>
    private static readonly TimeSpan _ageMax = TimeSpan.FromSeconds(30);

    private readonly PostgresStore _store;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ConcurrentDictionary<(long Transaction, string Channel), long> _watchedSince = new();
    private readonly ConcurrentQueue<long> _committed = new();
    private readonly ChangeSignal _wanted = new();
    private readonly ChangeSignal _reported = new();
    private readonly GuardedLoop _loop;
    private readonly Queue<Sighting> _sightings = new();
    private volatile Sighting? _oldest;

    /// <summary>The first of the polls that the server has refused or canceled since the last good one.</summary>
    private volatile FailedPoll? _failedPoll;
    private long _askedAt;

    /// <summary>When a move last served several transactions, which is the sign of load.</summary>
    private long _sharedAt;
    private bool _isLogged;
    private volatile string? _failure;

    public PendingMover(PostgresStore store, TimeProvider time, ILogger log)
    {
        (_store, _time, _log) = (store, time, log);
        _loop = new GuardedLoop("Moving messages of transactions", MoveAsync, log, TimeProvider.System);
    }

    /// <summary>For how long this node has seen the oldest committed message that is not in its channel. The database does not record when it was committed.</summary>
    public TimeSpan Age => _oldest is { } oldest ? _time.GetElapsedTime(oldest.SeenAt) : TimeSpan.Zero;

    /// <summary>Text for operators; <see langword="null"/> unless a message has waited for long, or may have.</summary>
    public string? Problem => _failedPoll switch
    {
        _ when Age >= _ageMax => $"a committed message has waited {Age.TotalSeconds:0} s for its channel: {_failure ?? "there are too many"}",
        { } first when _time.GetElapsedTime(first.At) >= _ageMax => $"committed messages cannot be looked up: {first.Why}",
        _ => null,
    };

    /// <summary>Makes the messages of a transaction move soon after its commit.</summary>
    public void Watch(long transaction, string channel)
    {
        if (_watchedSince.Count < WatchedMax)
        {
            _watchedSince.TryAdd((transaction, channel), Environment.TickCount64);
            _wanted.Raise();
        }
    }

    /// <summary>Moves the messages of a watched transaction without asking whether it has ended.</summary>
    public void Committed(long transaction)
    {
        if (_committed.Count < WatchedMax)
        {
            _committed.Enqueue(transaction);
            _reported.Raise();
            _wanted.Raise();
        }
    }

    /// <summary>Returns whether a watched transaction may have committed messages that are not in a channel yet.</summary>
    public bool MayHave(string channel) => _watchedSince.Any(one => one.Key.Channel == channel);

    /// <summary>Takes the result of <see cref="PostgresStore.PollAsync"/>. One call at a time.</summary>
    public void Found(PendingRange pending)
    {
        while (_sightings.TryPeek(out var first) && (pending.Oldest == 0 || first.Newest < pending.Oldest))
        {
            _sightings.Dequeue();
        }

        if (pending.Oldest != 0 && _sightings.Count < SightingsMax)
        {
            _sightings.Enqueue(new Sighting(pending.Newest, _time.GetTimestamp()));
        }

        _oldest = _sightings.FirstOrDefault();
        _failedPoll = null;
        LogNewProblem();
        if (_oldest is not null)
        {
            _wanted.Raise();
        }
    }

    /// <summary>Takes the failure of a poll instead. An outage is reported with the connection.</summary>
    public void NotFound(StoreException failure)
    {
        if (!failure.IsAnswer)
        {
            _failedPoll = null;
            return;
        }

        _failedPoll ??= new FailedPoll(failure.Message, _time.GetTimestamp());
        LogNewProblem();
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private void LogNewProblem()
    {
        var problem = Problem;
        if (problem is not null && !_isLogged)
        {
            LogWaiting(_log, problem);
        }

        _isLogged = problem is not null;
    }

    private async Task MoveAsync(CancellationToken stopping)
    {
        for (var (pause, wanted) = (_shortestPause, Task.CompletedTask); ;)
        {
            await Waits.ForAnyAsync([wanted], _watchedSince.IsEmpty ? Timeout.InfiniteTimeSpan : pause, TimeProvider.System, stopping).ConfigureAwait(false);
            stopping.ThrowIfCancellationRequested();
            var isWanted = wanted.IsCompleted;
            wanted = _wanted.Next;
            try
            {
                await (isWanted ? AwaitCommitsAsync(stopping) : Task.CompletedTask).ConfigureAwait(false);
                var ended = await FindEndedAsync(stopping).ConfigureAwait(false);
                if (ended.DistinctBy(static one => one.Transaction).Count() > 1)
                {
                    _sharedAt = Stopwatch.GetTimestamp();
                }

                for (var mayHaveMore = ended.Length > 0 || _oldest is not null; mayHaveMore;)
                {
                    mayHaveMore = await _store.MovePendingAsync(stopping).ConfigureAwait(false);
                }

                Array.ForEach(ended, one => _watchedSince.TryRemove(one, out _));
                (_failure, pause) = (null, isWanted ? _shortestPause : TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, _longestPause.Ticks)));
            }
            catch (StoreException failure)
            {
                // The next poll finds what is left.
                _failure = failure.Message;
                _watchedSince.Clear();
                await Task.Delay(_longestPause, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A transaction that has just published gets the time to commit. Under load, transactions share a query and a move.</summary>
    private async Task AwaitCommitsAsync(CancellationToken stopping)
    {
        var reported = _reported.Next;
        var rest = TimeSpan.FromTicks(Math.Max(_commitTime.Ticks, (_shortestPause - Stopwatch.GetElapsedTime(Math.Max(_askedAt, _sharedAt))).Ticks));
        if (Stopwatch.GetElapsedTime(_sharedAt) < 2 * _shortestPause)
        {
            await Task.Delay(rest, stopping).ConfigureAwait(false);
        }
        else if (_committed.IsEmpty)
        {
            await Waits.ForAnyAsync([reported], rest, TimeProvider.System, stopping).ConfigureAwait(false);
        }
    }

    private async Task<(long Transaction, string Channel)[]> FindEndedAsync(CancellationToken stopping)
    {
        var committed = new HashSet<long>();
        while (_committed.TryDequeue(out var transaction))
        {
            committed.Add(transaction);
        }

        // A move takes the messages of all commits. So while some are reported, the query only tidies up.
        var watched = _watchedSince.ToArray();
        long[] open = [.. watched.Select(static one => one.Key.Transaction).Where(transaction => !committed.Contains(transaction))];
        if (open.Length > 0 && (open.Length == watched.Length || Stopwatch.GetElapsedTime(_askedAt) > _longestPause))
        {
            _askedAt = Stopwatch.GetTimestamp();
            open = await _store.FindOpenAsync(open, stopping).ConfigureAwait(false);
        }

        return [.. watched.Where(one => !open.Contains(one.Key.Transaction) || Environment.TickCount64 - one.Value > WatchMilliseconds).Select(static one => one.Key)];
    }

    [LoggerMessage(3302, LogLevel.Warning, "Messages that were published in transactions are late: {Why}")]
    private static partial void LogWaiting(ILogger logger, string why);

    /// <summary>The messages up to a number were pending at a time.</summary>
    private sealed record Sighting(long Newest, long SeenAt);

    private sealed record FailedPoll(string Why, long At);
}

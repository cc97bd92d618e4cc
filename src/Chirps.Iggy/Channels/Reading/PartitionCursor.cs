using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Iggy.Client;

namespace Chirps.Channels.Reading;

/// <summary>
/// The access of every kind of reader to a partition: it polls, waits for new messages, pauses after errors, and reports what lasts. The reader keeps the position. One call at a time, except that
/// <see cref="PollAsync"/> can run twice.
/// </summary>
internal sealed class PartitionCursor(ReadServices services, string channel, uint partition) : IDisposable
{
    /// <summary>A partition counts as busy for this long after a message.</summary>
    private static readonly TimeSpan _busyTime = TimeSpan.FromSeconds(10);

    /// <summary>A wait that starts within this time after an answer continues it. Later, the partition may have been replaced in between.</summary>
    private static readonly TimeSpan _continuation = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the cursor polls after a wait has failed.</summary>
    private static readonly TimeSpan _refusalPause = TimeSpan.FromSeconds(5);

    /// <summary>How long the counts of a server that may be behind can keep a reader from polling.</summary>
    private static readonly TimeSpan _unpolledMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly ReadHistory _history = new(channel, partition);
    private readonly PartitionPause _pause = new();
    private readonly DurableProblem _problem = services.Health.Track(ProblemKind.Read, channel, (int)partition);
    private BegunWait? _wait;
    private long? _refusedAt;
    private long _busyUntil;
    private long _answeredAt;
    private long _listVersion;
    private bool _hasLost; // whether the server has counted messages but returned none of them
    private bool _isCounted;

    /// <summary>If set, the partition always counts as busy, and stores that do not wait are polled at this interval.</summary>
    public TimeSpan? BusyPollInterval { get; init; }

    /// <summary>If set, limits a wait. It outlasts its cursor, which matters for readers that come and go.</summary>
    public TimeSpan? WaitMax { get; init; }

    /// <inheritdoc cref="ReadHistory.End"/>
    public ulong End => _history.End;

    /// <inheritdoc cref="ReadHistory.MessageBytes"/>
    public long MessageBytes => _history.MessageBytes;

    /// <summary>Whether errors have lasted, and are reported.</summary>
    public bool IsUnreadable => _problem.IsReported && !_hasLost;

    /// <summary>Whether the pause after the last error is over.</summary>
    public bool IsDue => _pause.IsOver(Environment.TickCount64);

    /// <summary>Whether it has had messages recently, so that more are likely.</summary>
    public bool IsBusy => BusyPollInterval is not null || Clock.GetTimestamp() < Volatile.Read(ref _busyUntil);

    /// <summary>Whether the last answer is too old to rely on counts that may be behind.</summary>
    public bool IsPollOverdue => Clock.GetElapsedTime(_answeredAt) >= _unpolledMax;

    private static TimeProvider Clock => TimeProvider.System;

    /// <summary>The newest message that was read.</summary>
    public ReadMark? Newest => _history.Newest;

    /// <summary>Whether the partition was checked on the current connection.</summary>
    public bool IsChecked(IChannelStore store) => _history.IsCheckedOn(store.Connection);

    /// <summary>Sets an end that is known from elsewhere, so that an empty answer before it is not believed.</summary>
    public void Expect(ulong end) => _history.End = end;

    /// <inheritdoc cref="ReadHistory.Invalidate"/>
    public void Invalidate() => _history.Invalidate();

    /// <inheritdoc cref="ReadHistory.Mark"/>
    public void Mark(ReadMark? mark) => _history.Mark(mark);

    /// <inheritdoc cref="ReadHistory.Begin"/>
    public void Begin()
    {
        _history.Begin();
        DropWait();
    }

    /// <summary>Returns the offset at which a reader without progress starts.</summary>
    public async Task<ulong> OldestAsync(IChannelStore store, CancellationToken cancellationToken)
        => await store.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false) is { } known ? await store.OldestAsync(channel, known, cancellationToken).ConfigureAwait(false) : 0;

    /// <summary>Requests the end of the partition without reading messages.</summary>
    public async Task<ulong> FetchEndAsync(IChannelStore store, CancellationToken cancellationToken)
        => _history.End = (await store.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false))?.End ?? 0;

    /// <summary>Whether a store has the newest message that was read, at its offset and with its time. It then has the same partition.</summary>
    public async Task<bool> HasNewestAsync(IChannelStore store, CancellationToken cancellationToken)
        => _history.Newest is { } newest && await store.MarkAtAsync(channel, partition, newest.Offset, cancellationToken).ConfigureAwait(false) == newest;

    /// <summary>Checks that the partition still has the messages that were read.</summary>
    /// <param name="store">The store.</param>
    /// <param name="position">The position of the reader; 0 if it has several.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Where to continue if the offsets have started again; otherwise <see langword="null"/>.</returns>
    public async ValueTask<ulong?> CheckAsync(IChannelStore store, ulong position, CancellationToken cancellationToken)
    {
        if (_history.IsCheckDue(store.Connection) && await store.CheckAsync(_history, cancellationToken).ConfigureAwait(false) is { } first)
        {
            DropWait();
            return first;
        }

        if (position > 0 && _history.NeedsMark)
        {
            _history.Mark(await store.MarkAtAsync(channel, partition, position - 1, cancellationToken).ConfigureAwait(false));
        }

        return null;
    }

    /// <summary>Checks the partition, and requests messages from an offset on.</summary>
    /// <exception cref="StoreException">The store failed, or can read nothing from the offset on.</exception>
    public async Task<PartitionAnswer> ReadAsync(IChannelStore store, ulong from, int count, CancellationToken cancellationToken)
        => await CheckAsync(store, from, cancellationToken).ConfigureAwait(false) is { } first
            ? PartitionAnswer.Restart(first)
            : await PollAsync(store, from, count, cancellationToken).ConfigureAwait(false);

    /// <summary>Reads at an offset before the end, where the answer must be messages, a gap or a restart.</summary>
    /// <exception cref="StoreException">The store failed, or has answered with none of them.</exception>
    public async Task<PartitionAnswer> ReadExistingAsync(IChannelStore store, ulong from, int count, CancellationToken cancellationToken)
    {
        var answer = await ReadAsync(store, from, count, cancellationToken).ConfigureAwait(false);
        return answer.Messages is not null || answer.IsRestart || answer.Next > from
            ? answer
            : throw new StoreException(StoreFault.TimedOut, $"The store does not return offset {from} of channel {channel}.");
    }

    /// <summary>Requests messages from an offset on. Call <see cref="CheckAsync"/> first. After a wait, the messages that ended it are returned, whatever their number.</summary>
    /// <exception cref="StoreException">The store failed, or can read nothing from the offset on.</exception>
    public async Task<PartitionAnswer> PollAsync(IChannelStore store, ulong from, int count, CancellationToken cancellationToken)
    {
        _listVersion = services.Channels.Version;
        var answer = await store.ReadAsync(_history, from, count, TakeAwaited(store, from), cancellationToken).ConfigureAwait(false);
        _history.HasRead = !answer.IsRestart;
        _answeredAt = Clock.GetTimestamp();
        if (answer.IsRestart)
        {
            DropWait();
        }
        else if (answer.IsLost)
        {
            _hasLost = true;
            _problem.Report($"the server reports messages {from} to {answer.Next - 1} but returns none of them");
        }
        else if (answer.Messages is not null)
        {
            _hasLost = false;
            Volatile.Write(ref _busyUntil, Clock.DeadlineIn(_busyTime));
        }

        return answer;
    }

    /// <summary>Waits until there may be a message at or after an offset, or until one of the events. Does not throw.</summary>
    /// <param name="store">The store.</param>
    /// <param name="from">The first wanted offset.</param>
    /// <param name="events">End the wait.</param>
    /// <param name="hints">Suggest that there is a message. They are needed only while the store does not wait itself.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task WaitAsync(IChannelStore store, ulong from, Task[] events, Task[] hints, CancellationToken cancellationToken)
    {
        if (!_isCounted)
        {
            _isCounted = true;
            services.Channels.AddReaders(1);
        }

        // An answer that arrived on a new connection was discarded.
        if (!IsChecked(store))
        {
            return services.PauseAsync(services.PollInterval, [.. events, .. hints], cancellationToken);
        }

        var urgency = CurrentUrgency();
        if (TryWait(store, from, urgency) is { } arrival)
        {
            return services.PauseAsync(Timeout.InfiniteTimeSpan, [.. events, arrival], cancellationToken);
        }

        return urgency == Urgency.Idle && store.IsConnected
            ? services.Channels.WaitAsync(channel, _listVersion, [.. events, .. hints], cancellationToken)
            : services.PauseAsync(BusyPollInterval ?? services.PollInterval, [.. events, .. hints], cancellationToken);
    }

    /// <summary>Lets the store wait for a message at or after an offset. Returns the same wait until it has ended and that offset is polled.</summary>
    /// <returns>The wait, which does not fail; <see langword="null"/> if the caller must poll.</returns>
    public Task? TryWait(IChannelStore store, ulong from, Urgency urgency)
    {
        lock (_gate)
        {
            var isRefused = _refusedAt is { } refusedAt && Clock.GetElapsedTime(refusedAt) < _refusalPause;
            if (isRefused || StoreConnection.Of(store) is not { } connection)
            {
                return null;
            }

            if (_wait is { } begun && begun.Connection == connection && begun.From == from)
            {
                return begun.Answer;
            }

            DropWait();
            var isContinuation = Clock.GetElapsedTime(_answeredAt) < _continuation;
            if (store.TryWait(new StoreWait(_history, from, urgency) { Longest = WaitMax }) is { } answer)
            {
                _wait = new BegunWait(connection, from, isContinuation, ObserveAsync(answer));
            }

            return _wait?.Answer;
        }
    }

    /// <summary>Whether a wait at an offset has ended, so that a poll is due.</summary>
    public bool HasWaitEnded(ulong from) => _wait is { Answer.IsCompleted: true } wait && wait.From == from;

    /// <summary>Whether a wait at an offset has brought messages, so that the next poll needs no request.</summary>
    public bool HasAwaitedMessages(ulong from) => _wait is { Answer: { IsCompleted: true, Result.Count: > 0 } } wait && wait.From == from;

    /// <summary>Records that a round of reading has succeeded.</summary>
    public void Succeed()
    {
        _pause.End();
        if (!_hasLost)
        {
            _problem.Clear();
        }
    }

    /// <summary>Records an error, and reports it if it lasts.</summary>
    /// <returns>The pause before the next attempt.</returns>
    public TimeSpan Fail(Exception exception)
    {
        if (exception is StoreException { IsMissing: true })
        {
            // The channel may be created again, and then its offsets start again.
            services.Source.Forget(channel);
            _history.Invalidate();
        }

        if (exception is StoreException { IsOfMessages: true })
        {
            _problem.Report(exception.Message);
        }
        else
        {
            services.Report(_problem, exception);
        }

        return _pause.Begin(Environment.TickCount64, (long?)BusyPollInterval?.TotalMilliseconds ?? PartitionPause.LongestMilliseconds);
    }

    /// <summary>Records an error, and pauses until the next attempt or until the connection changes. Does not throw.</summary>
    public Task RecoverAsync(Exception exception, Task reconnected, CancellationToken cancellationToken)
        => cancellationToken.IsCancellationRequested ? Task.CompletedTask : services.PauseAsync(Fail(exception), [reconnected], cancellationToken);

    public void Dispose()
    {
        DropWait();
        _problem.Dispose();
        services.Channels.AddReaders(_isCounted ? -1 : 0);
        _isCounted = false;
    }

    private Urgency CurrentUrgency()
    {
        if (BusyPollInterval is not null)
        {
            return Urgency.High;
        }

        return IsBusy || services.Channels.HasFewReaders ? Urgency.Normal : Urgency.Idle;
    }

    private async Task<PolledMessages?> ObserveAsync(Task<PolledMessages?> answer)
    {
        try
        {
            return await answer.ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            // The next poll reports an error that lasts.
            Volatile.Write(ref _busyUntil, 0);
            var isLasting = exception is not StoreException or StoreException { IsAnswer: true, IsMissing: false };
            lock (_gate)
            {
                if (isLasting)
                {
                    _refusedAt = Clock.GetTimestamp();
                }
            }

            return null;
        }
    }

    /// <summary>Forgets the wait at an offset if it has ended, and returns its messages if they can be trusted.</summary>
    private PolledMessages? TakeAwaited(IChannelStore store, ulong from)
    {
        lock (_gate)
        {
            if (_wait is not { } wait || !HasWaitEnded(from))
            {
                return null;
            }

            if (wait.IsContinuation && wait.Connection == StoreConnection.Of(store) && HasAwaitedMessages(from))
            {
                _wait = null;
                return wait.Answer.Result;
            }

            DropWait();
            return null;
        }
    }

    private void DropWait()
    {
        lock (_gate)
        {
            _ = _wait?.Answer.ContinueWith(static answer => answer.Result?.Dispose(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            _wait = null;
        }
    }

    private sealed record BegunWait(StoreConnection Connection, ulong From, bool IsContinuation, Task<PolledMessages?> Answer);
}

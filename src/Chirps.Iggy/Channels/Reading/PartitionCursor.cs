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

    /// <summary>A held poll that starts within this time after an answer continues it. Later, the partition may have been replaced in between.</summary>
    private static readonly TimeSpan _continuation = TimeSpan.FromMilliseconds(50);

    /// <summary>How long no poll is held after the server has refused one.</summary>
    private static readonly TimeSpan _refusalPause = TimeSpan.FromSeconds(5);

    /// <summary>How long the counts of a server that may be behind can keep a reader from polling.</summary>
    private static readonly TimeSpan _unpolledMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly ReadHistory _history = new(channel, partition);
    private readonly PartitionPause _pause = new();
    private readonly DurableProblem _problem = services.Health.Track(ProblemKind.Read, channel, (int)partition);
    private HeldPoll? _held;
    private long? _refusedAt;
    private long _busyUntil;
    private long _answeredAt;
    private long _listVersion;
    private bool _hasLost; // whether the server has counted messages but returned none of them
    private bool _isCounted;
    private volatile bool _hasWaitEnded; // since the last poll

    /// <summary>If set, the partition always counts as busy, and servers that hold no polls are polled at this interval.</summary>
    public TimeSpan? BusyPollInterval { get; init; }

    /// <summary>If set, limits a free wait. It outlasts its cursor, which matters for readers that come and go.</summary>
    public TimeSpan? FreeWaitTime { get; init; }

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

    private static TimeProvider Clock => TimeProvider.System;

    /// <summary>The newest message that was read.</summary>
    public ReadMark? Newest => _history.Newest;

    /// <summary>Whether the partition was checked on the current connection.</summary>
    public bool IsChecked(IChannelStore store) => _history.IsCheckedOn(store.Connection);

    /// <summary>Whether to poll although the counts of the channel show nothing new. They may come from a replica that stays behind.</summary>
    /// <remarks>A free wait begins at the last read, and only a read begins a <see cref="ReadTrail"/>.</remarks>
    public bool IsPollOverdue(IChannelStore store)
        => (store.Traits.HasReplicas && Clock.GetElapsedTime(_answeredAt) >= _unpolledMax) || (store.Traits.HasFreeWaits && (_answeredAt == 0 || _hasWaitEnded));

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
        DropHeld();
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
        var isDue = store.Traits.ChecksEachRead ? !IsChecked(store) : _history.IsCheckDue(store.Connection);
        if (isDue && await store.CheckAsync(_history, cancellationToken).ConfigureAwait(false) is { } first)
        {
            DropHeld();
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
        (_listVersion, _hasWaitEnded) = (services.Channels.Version, false);
        var answer = await store.ReadAsync(_history, from, count, TakeHeld(store, from), cancellationToken).ConfigureAwait(false);
        _answeredAt = Clock.GetTimestamp();
        if (answer.IsRestart)
        {
            DropHeld();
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
    public Task WaitAsync(IChannelStore store, ulong from, Task[] events, CancellationToken cancellationToken)
    {
        if (!_isCounted)
        {
            _isCounted = true;
            services.Channels.AddReaders(1);
        }

        // An answer that arrived on a new connection was discarded.
        if (!IsChecked(store))
        {
            return services.PauseAsync(services.PollInterval, events, cancellationToken);
        }

        if (!IsBusy && !services.Channels.HasFewReaders(store))
        {
            return services.Channels.WaitAsync(channel, _listVersion, events, cancellationToken);
        }

        return HoldPoll(store, from) is { } held
            ? services.PauseAsync(Timeout.InfiniteTimeSpan, [.. events, held], cancellationToken)
            : services.PauseAsync(BusyPollInterval ?? services.PollInterval, events, cancellationToken);
    }

    /// <summary>Sends a poll that the server holds until there is a message at or after an offset.</summary>
    /// <returns>Completes with the answer; <see langword="null"/> if the server holds no polls, or no more.</returns>
    public Task? HoldPoll(IChannelStore store, ulong from)
    {
        lock (_gate)
        {
            if (!store.Traits.CanWait || StoreConnection.Of(store) is not { } connection || (_refusedAt is { } refused && Clock.GetElapsedTime(refused) < _refusalPause))
            {
                return null;
            }

            if (_held is { Answer.IsCompleted: false } held && held.Connection == connection && held.From == from)
            {
                return held.Answer;
            }

            DropHeld();
            if (services.Channels.TryHoldPoll(store, isUrgent: BusyPollInterval is not null))
            {
                _held = new HeldPoll(connection, from, Clock.GetElapsedTime(_answeredAt) < _continuation, HoldAsync(store, from));
            }

            return _held?.Answer;
        }
    }

    /// <summary>Whether a held poll has found messages at an offset.</summary>
    public bool HasHeldMessages(ulong from)
    {
        lock (_gate)
        {
            return _held is { Answer: { IsCompletedSuccessfully: true, Result.Count: > 0 } } held && held.From == from;
        }
    }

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
        DropHeld();
        _problem.Dispose();
        services.Channels.AddReaders(_isCounted ? -1 : 0);
        _isCounted = false;
    }

    /// <summary>The poll is never canceled, because it counts against the limit of the server until it is answered.</summary>
    private async Task<PolledMessages?> HoldAsync(IChannelStore store, ulong from)
    {
        try
        {
            var time = store.Traits.HasFreeWaits ? FreeWaitTime ?? store.Traits.WaitTime : store.Traits.WaitTime;
            return await store.WaitForMessageAsync(channel, partition, from, time ?? ChannelWatch.HoldTime).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            // The next ordinary poll reports an error that lasts.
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
        finally
        {
            _hasWaitEnded = true;
            services.Channels.ReleasePoll();
        }
    }

    private PolledMessages? TakeHeld(IChannelStore store, ulong from)
    {
        lock (_gate)
        {
            if (_held is not { IsContinuation: true, Answer: { IsCompletedSuccessfully: true, Result: { Count: > 0 } polled } } held
                || held.From != from || held.Connection != StoreConnection.Of(store))
            {
                return null;
            }

            _held = null;
            return polled;
        }
    }

    private void DropHeld()
    {
        lock (_gate)
        {
            _ = _held?.Answer.ContinueWith(static answer => answer.Result?.Dispose(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            _held = null;
        }
    }

    private sealed record HeldPoll(StoreConnection Connection, ulong From, bool IsContinuation, Task<PolledMessages?> Answer);
}

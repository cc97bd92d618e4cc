using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Channels;

/// <summary>
/// The access of every kind of reader to a partition: it polls, waits for new messages, pauses after errors, and reports what lasts. The reader keeps the position. One call at a time, except that
/// <see cref="PollAsync"/> can run twice.
/// </summary>
internal sealed class PartitionCursor(ReadServices services, string channel, uint partition, IggyConsumer consumer) : IDisposable
{
    private const int HeldPollMessages = 256;

    /// <summary>The size of an answer that is requested from servers that do not limit it themselves.</summary>
    private const long AnswerBytes = 4 * 1024 * 1024;

    /// <summary>A partition counts as busy for this long after a message.</summary>
    private static readonly TimeSpan _busyTime = TimeSpan.FromSeconds(10);

    /// <summary>A held poll that starts within this time after an answer continues it. Later, the partition may have been replaced in between.</summary>
    private static readonly TimeSpan _continuation = TimeSpan.FromMilliseconds(50);

    /// <summary>How long no poll is held after the server has refused one.</summary>
    private static readonly TimeSpan _refusalPause = TimeSpan.FromSeconds(5);

    /// <summary>How long the counts of a server that may be behind can keep a reader from polling.</summary>
    private static readonly TimeSpan _unpolledMax = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly PartitionPoller _poller = new(channel, partition, consumer);
    private readonly PartitionPause _pause = new();
    private readonly DurableProblem _problem = services.Health.Track(ProblemKind.Read, channel, (int)partition);
    private HeldPoll? _held;
    private long? _refusedAt;
    private long _busyUntil;
    private long _answeredAt;
    private long _listVersion;
    private long _messageBytes = AnswerBytes / 8; // the average size; a guess until the first answer
    private bool _hasLost; // whether the server has counted messages but returned none of them
    private bool _isCounted;

    /// <summary>If set, the partition always counts as busy, and servers that hold no polls are polled at this interval.</summary>
    public TimeSpan? BusyPollInterval { get; init; }

    /// <inheritdoc cref="PartitionPoller.End"/>
    public ulong End => _poller.End;

    /// <summary>Whether errors have lasted, and are reported.</summary>
    public bool IsUnreadable => _problem.IsReported && !_hasLost;

    /// <summary>Whether the pause after the last error is over.</summary>
    public bool IsDue => _pause.IsOver(Environment.TickCount64);

    /// <summary>Whether it has had messages recently, so that more are likely.</summary>
    public bool IsBusy => BusyPollInterval is not null || Clock.GetTimestamp() < Volatile.Read(ref _busyUntil);

    private static TimeProvider Clock => TimeProvider.System;

    private string Stream => services.Server.Stream;

    /// <summary>Whether an error says that the partition or its channel was deleted.</summary>
    public static bool IsMissing(IggyException exception) => ChannelWriter.IsMissing(exception) || exception.Status is IggyStatus.PartitionNotFound or IggyStatus.PartitionReplaced;

    /// <inheritdoc cref="PartitionPoller.IsChecked"/>
    public bool IsChecked(IggyClient client) => _poller.IsChecked(client);

    /// <summary>Whether to poll although the record of the topic shows nothing new. In a cluster, it may come from a backup that stays behind.</summary>
    public bool IsPollOverdue(IggyClient client) => client.IsCluster && Clock.GetElapsedTime(_answeredAt) >= _unpolledMax;

    /// <inheritdoc cref="PartitionPoller.Expect"/>
    public void Expect(ulong end) => _poller.Expect(end);

    /// <inheritdoc cref="PartitionPoller.Begin"/>
    public void Begin()
    {
        _poller.Begin();
        DropHeld();
    }

    /// <summary>Returns the offset at which a reader without progress starts.</summary>
    public async Task<ulong> OldestAsync(IggyClient client, CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicFromPrimariesAsync(Stream, channel, partition, cancellationToken).ConfigureAwait(false);
        return topic?.Partitions.ElementAtOrDefault((int)partition) is { } known ? await ChannelStart.OldestAsync(client, Stream, channel, known, cancellationToken).ConfigureAwait(false) : 0;
    }

    /// <inheritdoc cref="PartitionPoller.FetchEndAsync"/>
    public Task<ulong> FetchEndAsync(IggyClient client, CancellationToken cancellationToken) => _poller.FetchEndAsync(client, Stream, cancellationToken);

    /// <inheritdoc cref="PartitionPoller.HasNewestAsync"/>
    public Task<bool> HasNewestAsync(IggyClient client, CancellationToken cancellationToken) => _poller.HasNewestAsync(client, Stream, cancellationToken);

    /// <summary>Returns when a message was stored, in microseconds; <see langword="null"/> if it cannot be read.</summary>
    public async Task<ulong?> FindAsync(IggyClient client, ulong offset, CancellationToken cancellationToken)
        => (await _poller.FindAsync(client, Stream, offset, cancellationToken).ConfigureAwait(false))?.StoredAt;

    /// <summary>Checks that the partition still has the messages that were read.</summary>
    /// <param name="client">The client of the server.</param>
    /// <param name="position">The position of the reader; 0 if it has several.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Where to continue if the offsets have started again; otherwise <see langword="null"/>.</returns>
    public async ValueTask<ulong?> CheckAsync(IggyClient client, ulong position, CancellationToken cancellationToken)
    {
        if (await _poller.CheckAsync(client, Stream, cancellationToken).ConfigureAwait(false) is { } first)
        {
            DropHeld();
            return first;
        }

        await _poller.MarkAsync(client, Stream, position, cancellationToken).ConfigureAwait(false);
        return null;
    }

    /// <summary>Checks the partition, and requests messages from an offset on.</summary>
    /// <inheritdoc cref="PartitionPoller.PollAsync" path="/exception"/>
    public async Task<PartitionAnswer> ReadAsync(IggyClient client, ulong from, int count, CancellationToken cancellationToken)
        => await CheckAsync(client, from, cancellationToken).ConfigureAwait(false) is { } first
            ? PartitionAnswer.Restart(first)
            : await PollAsync(client, from, count, cancellationToken).ConfigureAwait(false);

    /// <summary>Requests messages from an offset on. Call <see cref="CheckAsync"/> first. After a wait, the messages that ended it are returned, whatever their number.</summary>
    /// <inheritdoc cref="PartitionPoller.PollAsync" path="/exception"/>
    public async Task<PartitionAnswer> PollAsync(IggyClient client, ulong from, int count, CancellationToken cancellationToken)
    {
        _listVersion = services.Channels.Version;
        if (!client.IsEmbedded)
        {
            count = (int)Math.Clamp(AnswerBytes / _messageBytes, 1, count);
        }

        var answer = await _poller.PollAsync(client, Stream, from, count, cancellationToken, TakeHeld(client, from)).ConfigureAwait(false);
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
        else if (answer.Messages is { } polled)
        {
            (_hasLost, _messageBytes) = (false, (polled.Bytes / polled.Count) + 1);
            Volatile.Write(ref _busyUntil, Clock.DeadlineIn(_busyTime));
        }

        return answer;
    }

    /// <summary>Waits until there may be a message at or after an offset, or until one of the events. Does not throw.</summary>
    public Task WaitAsync(IggyClient client, ulong from, Task[] events, CancellationToken cancellationToken)
    {
        if (!_isCounted)
        {
            _isCounted = true;
            services.Channels.AddReaders(1);
        }

        // An answer that arrived on a new connection was discarded.
        if (!IsChecked(client))
        {
            return services.PauseAsync(services.PollInterval, events, cancellationToken);
        }

        if (!IsBusy && !services.Channels.HasFewReaders)
        {
            return services.Channels.WaitAsync(channel, _listVersion, events, cancellationToken);
        }

        return HoldPoll(client, from) is { } held
            ? services.PauseAsync(Timeout.InfiniteTimeSpan, [.. events, held], cancellationToken)
            : services.PauseAsync(BusyPollInterval ?? services.PollInterval, events, cancellationToken);
    }

    /// <summary>Sends a poll that the server holds until there is a message at or after an offset.</summary>
    /// <returns>Completes with the answer; <see langword="null"/> if the server holds no polls, or no more.</returns>
    public Task? HoldPoll(IggyClient client, ulong from)
    {
        lock (_gate)
        {
            if (!client.CanWait || Connection.Of(client) is not { } connection || (_refusedAt is { } refused && Clock.GetElapsedTime(refused) < _refusalPause))
            {
                return null;
            }

            if (_held is { Answer.IsCompleted: false } held && held.Connection == connection && held.From == from)
            {
                return held.Answer;
            }

            DropHeld();
            if (services.Channels.TryHoldPoll(isUrgent: BusyPollInterval is not null))
            {
                _held = new HeldPoll(connection, from, Clock.GetElapsedTime(_answeredAt) < _continuation, HoldAsync(client, from));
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
        if (exception is IggyException missing && IsMissing(missing))
        {
            // The channel may be created again, and then its offsets start again.
            services.Server.Forget(channel);
            _poller.Invalidate();
        }

        if (exception is IggyException damage && DamageFinder.IsDamage(damage))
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
    private async Task<PolledMessages?> HoldAsync(IggyClient client, ulong from)
    {
        try
        {
            return await client.PollAndWaitAsync(consumer, Stream, channel, partition, from, HeldPollMessages, ChannelWatch.HoldTime).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            // The next ordinary poll reports an error that lasts.
            Volatile.Write(ref _busyUntil, 0);
            var isLasting = exception is not IggyException failure || (failure.Failure is IggyFailure.Refused or IggyFailure.Malformed && !IsMissing(failure));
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
            services.Channels.ReleasePoll();
        }
    }

    private PolledMessages? TakeHeld(IggyClient client, ulong from)
    {
        lock (_gate)
        {
            if (_held is not { IsContinuation: true, Answer: { IsCompletedSuccessfully: true, Result: { Count: > 0 } polled } } held || held.From != from || held.Connection != Connection.Of(client))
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

    private sealed record HeldPoll(Connection Connection, ulong From, bool IsContinuation, Task<PolledMessages?> Answer);
}

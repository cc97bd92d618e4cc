using System.Diagnostics;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Node;
using Chirps.Node.Tracing;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Consumers;

/// <summary>Runs the handler of <c>Consume</c> for the messages of the partitions that this node owns, with retries and dead letters. Thread-safe.</summary>
internal sealed partial class GroupConsumer : IAsyncDisposable
{
    /// <summary>The messages behind one whose handler runs for this long no longer take the memory that other keys need.</summary>
    private const long SlowMilliseconds = 2000;

    /// <summary>A handler that still runs this long after its token was canceled is reported, and no longer delays a handover.</summary>
    private const long StuckMilliseconds = 5000;

    private static readonly TimeSpan _watchInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a message that may have ended a process waits for such a message of another group.</summary>
    private static readonly TimeSpan _suspectTimeout = TimeSpan.FromSeconds(30);

    private readonly INodeContext _node;
    private readonly ChannelBackend _backend;
    private readonly ReadServices _services;
    private readonly ConsumerSettings _settings;
    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private readonly List<PartitionConsumer> _partitions = [];
    private readonly HashSet<Attempt> _running = [];
    private readonly ChangeSignal _attemptEnded = new();
    private readonly OlderConsumers _older;
    private readonly GroupMember _member;
    private readonly GuardedTimer _timer;
    private readonly Lazy<Task> _ending;

    /// <summary>A message that may have ended a process. It runs alone, so that no other message is blamed for the next crash.</summary>
    private Attempt? _suspect;

    private long _timerAt = long.MaxValue;
    private int _turn;
    private bool _isCanceled;

    /// <summary>Joins the group.</summary>
    /// <exception cref="InvalidOperationException">This node is already a member of the group.</exception>
    public GroupConsumer(INodeContext node, ChannelBackend backend, ConsumerSettings settings, ILogger log)
    {
        (_node, _backend, _services, _settings, _log) = (node, backend, backend.Reading, settings, log);
        _older = new OlderConsumers(node, settings.Channel, settings.Group);
        _timer = new GuardedTimer(OnTimer, log, _services.Time);
        _ending = new Lazy<Task>(LeaveAsync);
        _older.Member = _member = new GroupMember(_services, settings.Channel, settings.Group, node.Self.ToString(), _older.ExistAsync, ConsumeAsync)
        {
            OnIdle = (idle, partitions) => LogIdle(log, idle, settings.Group, settings.Channel, partitions),
        };
        _member.Start();
    }

    /// <summary>The settings of the consumer.</summary>
    public ConsumerSettings Settings => _settings;

    /// <summary>Cancels the running handlers, and starts no more.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            _partitions.ForEach(static partition => partition.Claim.Cancel());
        }
    }

    /// <summary>Starts no more messages, waits for the running handlers, stores the progress, and leaves the group.</summary>
    public ValueTask DisposeAsync() => new(_ending.Value);

    private async Task LeaveAsync()
    {
        await _member.DisposeAsync().ConfigureAwait(false);
        _older.Dispose();
        await _timer.DisposeAsync().ConfigureAwait(false);
    }

    private async Task ConsumeAsync(PartitionClaim claim)
    {
        using var partition = new PartitionConsumer(_services, claim, Pump, _settings.PartitionChanged);
        using var stopping = new CancellationTokenSource();
        lock (_gate)
        {
            _partitions.Add(partition);
        }

        _settings.PartitionChanged?.Invoke(claim.Partition);
        var reading = partition.RunAsync(stopping.Token);
        await claim.FollowUntilRevokedAsync(Pump).ConfigureAwait(false);
        await _services.GuardAsync("Handing over a partition", () => DrainAsync(partition), CancellationToken.None).ConfigureAwait(false);
        _settings.PartitionChanged?.Invoke(claim.Partition);
        await stopping.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
    }

    /// <summary>Waits for the running messages of a partition. The waiting ones are left to the next owner.</summary>
    private async Task DrainAsync(PartitionConsumer partition)
    {
        lock (_gate)
        {
            if (_suspect?.Partition == partition && !_running.Contains(_suspect))
            {
                _suspect = null;
            }
        }

        Pump();
        var since = _services.Now;
        for (var ended = _attemptEnded.Next; IsRunning(); ended = _attemptEnded.Next)
        {
            if (_services.Now - since >= _settings.HandoverTimeout.TotalMilliseconds)
            {
                partition.Claim.Cancel();
            }

            await Waits.ForAnyAsync([ended], _watchInterval, _services.Time, CancellationToken.None).ConfigureAwait(false);
        }

        lock (_gate)
        {
            _partitions.Remove(partition);
            if (_running.Any(attempt => attempt.Partition == partition))
            {
                // The next owner gets the messages of stuck handlers, so a late failure here must not make them dead letters.
                partition.Claim.Cancel();
            }
        }

        bool IsRunning()
        {
            lock (_gate)
            {
                return _running.Any(attempt => attempt.Partition == partition && attempt.Stuck is null);
            }
        }
    }

    /// <summary>Starts as many messages as the concurrency allows.</summary>
    private void Pump()
    {
        lock (_gate)
        {
            var now = _services.Now;
            while (_suspect is null && _running.Count < _settings.Concurrency && TryTake(now) is { } attempt)
            {
                if (attempt.Item.Crashes > 0)
                {
                    _suspect = attempt;
                    break;
                }

                Start(attempt, now);
            }

            if (_suspect is { } suspect && !_running.Contains(suspect) && _running.All(static attempt => attempt.Stuck is not null))
            {
                Start(suspect, now);
            }

            var due = _running.Count > 0 ? now + (long)_watchInterval.TotalMilliseconds : long.MaxValue;
            foreach (var partition in _partitions)
            {
                // A retry that is already due waits for a running handler or for the claim, whose change pumps again.
                if (partition.NextDue is { } retry && retry > now)
                {
                    due = Math.Min(due, retry);
                }
            }

            if (due < _timerAt)
            {
                _timerAt = due;
                _timer.Change(TimeSpan.FromMilliseconds(Math.Min(due - now, int.MaxValue)), Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Takes the next message that can be handled, from each partition in turn.</summary>
    private Attempt? TryTake(long now)
    {
        for (var tried = 0; tried < _partitions.Count && !_isCanceled; tried++)
        {
            _turn = (_turn + 1) % _partitions.Count;
            var partition = _partitions[_turn];
            if (partition.TryStart(now) is not { } item)
            {
                continue;
            }

            try
            {
                return new Attempt(partition, item);
            }
            catch (OutOfMemoryException)
            {
                partition.End(item, isHandled: false, _watchInterval);
            }
        }

        return null;
    }

    private void Start(Attempt attempt, long now)
    {
        try
        {
            (attempt.StartedAt, attempt.Token) = (now, attempt.Partition.Claim.Token);
            _running.Add(attempt);
            Queue(attempt);
        }
        catch (OutOfMemoryException)
        {
            End(attempt, isHandled: false, _watchInterval);
        }
    }

    private void Queue(Attempt attempt) => _ = Task.Run(() => RunAsync(attempt));

    private void End(Attempt attempt, bool isHandled, TimeSpan? retryAfter)
    {
        lock (_gate)
        {
            _running.Remove(attempt);
            if (_suspect == attempt)
            {
                _suspect = null;
            }

            attempt.Stuck?.Dispose();
            attempt.Partition.End(attempt.Item, isHandled, retryAfter);
        }

        _attemptEnded.Raise();
    }

    /// <summary>Finds slow handlers and those that ignore their token, and starts retries.</summary>
    private void OnTimer()
    {
        lock (_gate)
        {
            var now = _services.Now;
            _timerAt = long.MaxValue;
            foreach (var attempt in _running.Where(attempt => attempt.Stuck is null && now - attempt.StartedAt >= SlowMilliseconds))
            {
                attempt.Partition.Block(attempt.Item);
                if (attempt.Token.IsCancellationRequested || now >= attempt.TimesOutAt)
                {
                    attempt.CanceledAt ??= now;
                }

                if (now - attempt.CanceledAt >= StuckMilliseconds)
                {
                    attempt.Stuck = _services.Health.Track(ProblemKind.Handler, _settings.Channel, attempt.Item.Message.Partition);
                    attempt.Stuck.Report($"group {_settings.Group}, offset {attempt.Item.Message.Offset}");
                    _attemptEnded.Raise();
                }
            }
        }

        Pump();
    }

    private async Task RunAsync(Attempt attempt)
    {
        var item = attempt.Item;
        var isHandled = false;
        TimeSpan? retryAfter;
        try
        {
            var (hasRun, failure) = item.Crashes >= OwnedPartition.CrashesMax ? (true, new CrashedHandlerException(item.Crashes)) : await TryAsync(attempt).ConfigureAwait(false);
            isHandled = hasRun && failure is null;
            retryAfter = isHandled ? null : TimeSpan.Zero;

            // A canceled handler has not failed. Its message is handled again, by this member or the next one.
            if (failure is not null && !attempt.Token.IsCancellationRequested)
            {
                retryAfter = await FailAsync(attempt, failure).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
        {
            // An attempt that never ends would hold up its key and the handover.
            ChannelReader.LogBroken(_services.Log, exception);
            retryAfter = _watchInterval;
        }

        End(attempt, isHandled, retryAfter);
        Pump();
    }

    /// <summary>Records the attempt if that is needed, and calls the handler if the claim is still active.</summary>
    private async Task<(bool HasRun, Exception? Failure)> TryAsync(Attempt attempt)
    {
        var hasTurn = attempt.Item.Crashes > 0 && await WaitForTurnAsync(attempt).ConfigureAwait(false);
        try
        {
            var mayRun = await attempt.Partition.RecordIfSuspectAsync(attempt.Item).ConfigureAwait(false);
            if (!mayRun || !attempt.Partition.Claim.IsActive)
            {
                return (false, null);
            }

            attempt.TimesOutAt = _settings.Timeout is { Ticks: >= 0 } timeout ? _services.Now + (long)timeout.TotalMilliseconds : long.MaxValue;
            return (true, await HandleAsync(attempt.Item, attempt.Token).ConfigureAwait(false));
        }
        finally
        {
            attempt.TimesOutAt = long.MaxValue;
            if (hasTurn)
            {
                _services.SuspectTurn.Release();
            }
        }
    }

    private async Task<bool> WaitForTurnAsync(Attempt attempt)
    {
        try
        {
            return await _services.SuspectTurn.WaitAsync(_suspectTimeout, attempt.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <returns>The error; <see langword="null"/> if the message was handled.</returns>
    private async Task<Exception?> HandleAsync(WorkItem item, CancellationToken cancellationToken)
    {
        var header = item.Message.Header;
        if (header?.Group is { } only && only != _settings.Group)
        {
            return null; // a dead letter that was resent to another group
        }

        using var span = MeshTracing.StartHandling(_node.Self.ToString(), _settings.Channel, header?.Trace ?? default);
        span.Activity?.SetTag("chirps.source", header?.Sender.ToString()).SetTag("messaging.message.id", header?.MessageId.ToString())
            .SetTag("messaging.consumer.group.name", _settings.Group).SetTag("chirps.attempt", RetryRule.Next(item.Attempts));
        try
        {
            await _settings.Handle(item.Message, RetryRule.Next(item.Attempts), cancellationToken).ConfigureAwait(false);
            return null;
        }
        catch (Exception exception)
        {
            span.Activity?.SetStatus(ActivityStatusCode.Error, exception.Readable().Message);
            return exception;
        }
    }

    /// <returns>The pause before the next attempt; <see langword="null"/> if the message was given up.</returns>
    private async Task<TimeSpan?> FailAsync(Attempt attempt, Exception failure)
    {
        _node.CountHandlerFailure(failure is UnreadableMessageException ? HandlerFailure.Unreadable : HandlerFailure.Threw);
        var item = attempt.Item;
        RetryRule? rule = failure is UnreadableMessageException ? null : _settings.Retry;

        // Crashes are already counted as attempts.
        var pause = failure is CrashedHandlerException ? null : attempt.Partition.Fail(item, rule);
        if (pause is null)
        {
            return await GiveUpAsync(attempt, failure).ConfigureAwait(false) ? null : TimeSpan.Zero;
        }

        LogRetry(_log, _settings.Channel, _settings.Group, item.Message.Partition, item.Message.Offset, item.Message.Header?.OrderingKey, item.Attempts, pause.Value, failure);
        return pause;
    }

    /// <summary>Stores a message as a dead letter.</summary>
    /// <returns>Whether the message is processed.</returns>
    private async Task<bool> GiveUpAsync(Attempt attempt, Exception failure)
    {
        var (message, self) = (attempt.Item.Message, _node.Self);
        var (reason, cause) = failure switch
        {
            UnreadableMessageException => (DeadLetterHeaders.Unreadable, failure.InnerException!),
            CrashedHandlerException => (DeadLetterHeaders.Unanswered, failure),
            _ => (DeadLetterHeaders.Refused, failure),
        };
        var dead = new DeadLetterHeaders(reason, _settings.Channel, message.Partition, message.Offset, _settings.Group)
        {
            Error = $"{cause.GetType()}: {cause.Readable().Message}",
            Consumer = self.ToString(),
            Attempts = attempt.Item.Attempts,
        };
        var header = message.Header ?? new DurableHeader(DurableCodec.MessageIdOf(message.Id == 0 ? 1 : message.Id), self, _settings.Channel, default);
        header = header with { Headers = _settings.DeadLetterHeaders?.Invoke(message) ?? header.Headers };
        var outcome = DeadLetterWriter.WhyNone(_settings.Channel)
            ?? (await _backend.DeadLetterAsync(header, message.Payload, dead, _log, () => attempt.Partition.Claim.Revoked.IsCompleted).ConfigureAwait(false))?.ToString();
        if (outcome is null)
        {
            return false;
        }

        LogGivenUp(_log, _settings.Channel, _settings.Group, message.Partition, message.Offset, attempt.Item.Attempts, outcome, cause);
        try
        {
            _settings.GivenUp?.Invoke(message, cause);
        }
        catch (Exception exception)
        {
            LogBroken(_log, _settings.Channel, exception);
        }

        return true;
    }

    [LoggerMessage(3270, LogLevel.Warning, "A consumer of channel {Channel}, group {Group}, failed with the message at partition {Partition}, "
        + "offset {Offset}, key {Key}, attempt {Attempt}; it will be retried in {Pause}")]
    private static partial void LogRetry(ILogger logger, string channel, string group, int partition, ulong offset, string? key, int attempt, TimeSpan pause, Exception exception);

    [LoggerMessage(3271, LogLevel.Error, "A consumer of channel {Channel}, group {Group}, gave up the message at partition {Partition}, "
        + "offset {Offset}, after {Attempts} attempts. Dead letter: {Outcome}")]
    private static partial void LogGivenUp(ILogger logger, string channel, string group, int partition, ulong offset, int attempts, string outcome, Exception exception);

    [LoggerMessage(3273, LogLevel.Warning, "Consumers {Idle} of group {Group} receive no messages of channel {Channel}, which has only {Partitions} partitions, "
        + "each read by one consumer. To get more in new channels, set Chirps:Backends:Iggy:Partitions")]
    private static partial void LogIdle(ILogger logger, string idle, string group, string channel, int partitions);

    [LoggerMessage(3274, LogLevel.Error, "The error handler of a consumer of channel {Channel} failed")]
    private static partial void LogBroken(ILogger logger, string channel, Exception exception);

    /// <summary>One attempt to handle a message.</summary>
    private sealed class Attempt(PartitionConsumer partition, WorkItem item)
    {
        public PartitionConsumer Partition => partition;

        public WorkItem Item => item;

        public long StartedAt { get; set; }

        public CancellationToken Token { get; set; }

        /// <summary>When the timeout cancels the token of the running handler.</summary>
        public long TimesOutAt { get; set; } = long.MaxValue;

        /// <summary>When its token was first seen canceled.</summary>
        public long? CanceledAt { get; set; }

        /// <summary>Set when the handler has ignored its token.</summary>
        public DurableProblem? Stuck { get; set; }
    }
}

using Chirps.Channels.Backend;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>Runs the handler of <c>Consume</c> for the messages of the partitions that this node owns, with retries and dead letters. Thread-safe.</summary>
internal sealed partial class GroupConsumer : IAsyncDisposable
{
    private readonly INodeContext _node;
    private readonly FailureReports _failures;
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
    private readonly Outage _outage;

    /// <summary>A message that may have ended a process. It runs alone, so that no other message is blamed for the next crash.</summary>
    private Attempt? _suspect;

    private long _timerAt = long.MaxValue;
    private int _turn;
    private bool _isCanceled;

    /// <summary>Joins the group. It takes no partition until the former members on this node have left.</summary>
    public GroupConsumer(INodeContext node, ChannelBackend backend, ConsumerSettings settings, Task formerLeft, ILogger log)
    {
        (_node, _services, _settings, _log) = (node, backend.Reading, settings, log);
        _failures = new FailureReports(backend, settings.Channel, settings.Group, log);
        _older = new OlderConsumers(node, settings.Channel, settings.Group, formerLeft);
        _timer = new GuardedTimer(OnTimer, log, _services.Time);
        _ending = new Lazy<Task>(LeaveAsync);
        _outage = new Outage((long)settings.OutageExtension.GetValueOrDefault().TotalMilliseconds);
        _noPlace = _services.Health.Track(ProblemKind.NoPlace, $"group {settings.Group} of channel {settings.Channel}");
        _noSuccess = _services.Health.Track(ProblemKind.NoSuccess, $"group {settings.Group} of channel {settings.Channel}");

        // The end is that of this moment: the store is asked later, and what is published until then must not be skipped.
        var now = _services.Time.GetUtcNow();
        _older.Member = _member = new GroupMember(_services, settings.Channel, settings.Group, _older.ExistAsync, ConsumeAsync)
        {
            OnIdle = (idle, partitions) => LogIdle(log, idle, settings.Group, settings.Channel, partitions),
            OnKeptOut = settings.OnKeptOut,
            OldestRunning = OldestRunning,
            BeginsAt = settings.Start > now ? now : settings.Start,
            BeginsNow = settings.Start > now,
        };
        _member.Start();
    }

    /// <summary>The settings of the consumer.</summary>
    public ConsumerSettings Settings => _settings;

    /// <summary>Whether <see cref="DisposeAsync"/> was called.</summary>
    public bool IsLeaving => _ending.IsValueCreated;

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
        lock (_gate)
        {
            _partitions.ForEach(static partition => partition.BeginLeave());
        }

        await _member.DisposeAsync().ConfigureAwait(false);
        await _older.DisposeAsync().ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
        _noPlace.Dispose();
        _noSuccess.Dispose();
    }

    private async Task ConsumeAsync(PartitionClaim claim)
    {
        using var partition = new PartitionConsumer(_services, claim, Pump, _settings.OpenPartition);
        using var stopping = new CancellationTokenSource();
        lock (_gate)
        {
            _partitions.Add(partition);
            _services.Memory.AddPartitions(1);
        }

        var reading = partition.RunAsync(stopping.Token);
        await claim.FollowUntilRevokedAsync(Pump).ConfigureAwait(false);
        await _services.GuardAsync("Handing over a partition", () => DrainAsync(partition), CancellationToken.None).ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
    }

    /// <summary>Serves other keys until the running messages of a partition have ended, and then waits for those that it has started meanwhile.</summary>
    private async Task DrainAsync(PartitionConsumer partition)
    {
        lock (_gate)
        {
            partition.Change(work => work.ServeUntilEnded(Running().Select(static attempt => attempt.Item)));
        }

        var since = _services.Now;
        for (var ended = _attemptEnded.Next; IsRunning(); ended = _attemptEnded.Next)
        {
            // A handover that is no longer wanted cancels nothing, as long as other keys are served.
            if (partition.Claim.IsStillAssigned && !partition.Read(static work => work.IsDraining))
            {
                since = _services.Now;
            }

            // Nothing starts in the last tenth of the time, so that short handlers are not canceled with the long ones.
            var left = _settings.HandoverTimeout - TimeSpan.FromMilliseconds(_services.Now - since);
            if (left <= _settings.HandoverTimeout / 10)
            {
                partition.Change(static work => work.ServeUntilEnded([]));
            }

            if (left <= TimeSpan.Zero)
            {
                partition.Claim.Cancel();
            }

            var pause = TimeSpan.FromMilliseconds(Math.Clamp(_settings.HandoverTimeout.TotalMilliseconds / 20, 50, _watchInterval.TotalMilliseconds));
            await Waits.ForAnyAsync([ended], pause, _services.Time, CancellationToken.None).ConfigureAwait(false);
        }

        lock (_gate)
        {
            var wasOwned = _partitions.Remove(partition);
            _services.Memory.AddPartitions(wasOwned ? -1 : 0);
            if (_running.Any(attempt => attempt.Partition == partition))
            {
                // The next owner gets the messages of stuck handlers, so a late failure here must not make them dead letters.
                partition.Claim.Cancel();
            }
        }

        Pump();

        IEnumerable<Attempt> Running() => _running.Where(attempt => attempt.Partition == partition && attempt.Stuck is null);

        bool IsRunning()
        {
            lock (_gate)
            {
                return Running().Any();
            }
        }
    }

    /// <summary>Starts as many messages as the concurrency allows.</summary>
    private void Pump()
    {
        lock (_gate)
        {
            var now = _services.Now;
            if (_suspect is not null && !_running.Contains(_suspect) && _suspect.Partition.Claim.Revoked.IsCompleted)
            {
                _suspect = null;
            }

            while (_suspect is null && _running.Count < _settings.Concurrency && TryTake(now) is { } attempt)
            {
                // A suspect of a moving partition is left to the next owner.
                if (attempt.Item.Crashes == 0)
                {
                    Start(attempt, now);
                }
                else if (!attempt.Partition.Claim.Revoked.IsCompleted)
                {
                    _suspect = attempt;
                }
            }

            if (_suspect is { } suspect && !_running.Contains(suspect) && _running.All(static attempt => attempt.Stuck is not null))
            {
                Start(suspect, now);
            }

            var due = NextDue(now);
            if (due < _timerAt)
            {
                _timerAt = due;
                _timer.Change(TimeSpan.FromMilliseconds(Math.Min(due - now, int.MaxValue)), Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Returns when the next retry, probe or check is due. One that is overdue waits for a running handler or for the claim, whose change pumps again.</summary>
    private long NextDue(long now)
    {
        var due = _outage.IsProbing ? now + (Outage.ProbeMilliseconds / 4) : long.MaxValue;
        var isWatching = _running.Count > 0 || _noPlace.IsReported || _noSuccess.IsReported;
        foreach (var partition in _partitions)
        {
            if (partition.HasWaiting && partition.Read(static work => work.NextDue) is { } retry && retry > now)
            {
                (due, isWatching) = (Math.Min(due, retry), true);
            }
        }

        return isWatching ? Math.Min(due, now + (long)_watchInterval.TotalMilliseconds) : due;
    }

    /// <summary>Takes the next message, or during an outage the next probe.</summary>
    private Attempt? TryTake(long now) => _outage.IsProbing ? TryProbe(now, isUntried: true) ?? TryProbe(now, isUntried: false) : TryTake(now, isUntried: false);

    private Attempt? TryProbe(long now, bool isUntried)
    {
        if (!_outage.MayProbe(now, isUntried) || TryTake(now, isUntried) is not { } probe)
        {
            return null;
        }

        _outage.Probe(now, isUntried);
        return probe;
    }

    /// <summary>Takes the next message that can be handled, from each partition in turn.</summary>
    private Attempt? TryTake(long now, bool isUntried)
    {
        for (var tried = 0; tried < _partitions.Count && !_isCanceled; tried++)
        {
            _turn = (_turn + 1) % _partitions.Count;
            var partition = _partitions[_turn];
            if (!partition.HasWaiting || partition.TryStart(now, isUntried) is not { } item)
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

            if (isHandled && _lastFailure is not null && !IsForOtherGroup(attempt.Item))
            {
                _lastFailure = null;
                _outage.Succeed(_services.Now);
            }

            attempt.Stuck?.Dispose();
            if (attempt.DeferredUntil is { } until)
            {
                _ = attempt.Partition.DeferAsync(attempt.Item, until);
            }
            else
            {
                attempt.Partition.End(attempt.Item, isHandled, retryAfter);
            }
        }

        _attemptEnded.Raise();
    }

    [LoggerMessage(3273, LogLevel.Warning, "Consumers {Idle} of group {Group} receive no messages of channel {Channel}, which has only {Partitions} partitions, "
        + "each read by one consumer. To add partitions, run: chirps channels NAME --partitions COUNT")]
    private static partial void LogIdle(ILogger logger, string idle, string group, string channel, int partitions);
}

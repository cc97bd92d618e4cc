using Chirps.Channels.Backend;
using Chirps.Channels.Groups.Core;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>Runs the handler of <c>Consume</c> for the partitions that this node owns, as its <see cref="ConsumerCore"/> decides. Thread-safe.</summary>
internal sealed partial class GroupConsumer : IAsyncDisposable
{
    private readonly INodeContext _node;
    private readonly FailureReports _failures;
    private readonly ReadServices _services;
    private readonly ConsumerSettings _settings;
    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private readonly ConsumerCore _core;
    private readonly ChangeSignal _attemptEnded = new();
    private readonly OlderConsumers _older;
    private readonly GroupMember _member;
    private readonly GuardedTimer _timer;
    private readonly Lazy<Task> _ending;
    private long _timerAt = long.MaxValue;
    private bool _isCanceled;

    /// <summary>Joins the group. It takes no partition until the former members on this node have left.</summary>
    public GroupConsumer(INodeContext node, ChannelBackend backend, ConsumerSettings settings, Task formerLeft, ILogger log)
    {
        (_node, _services, _settings, _log) = (node, backend.Reading, settings, log);
        _failures = new FailureReports(backend, settings.Channel, settings.Group, log);
        _older = new OlderConsumers(node, settings.Channel, settings.Group, formerLeft);
        _timer = new GuardedTimer(OnTimer, log, _services.Time);
        _ending = new Lazy<Task>(LeaveAsync);
        _core = new ConsumerCore(settings);
        _noPlace = _services.Health.Track(ProblemKind.NoPlace, $"group {settings.Group} of channel {settings.Channel}");
        _failing = _services.Health.Track(ProblemKind.ManyFail, $"group {settings.Group} of channel {settings.Channel}");
        _late = _services.Health.Track(ProblemKind.Late, $"group {settings.Group} of channel {settings.Channel}");

        // The end is that of this moment: the store is asked later, and what is published until then must not be skipped.
        var now = _services.Time.GetUtcNow();
        var beginsNow = settings.Start == DateTimeOffset.MaxValue;
        _older.Member = _member = new GroupMember(_services, settings.Channel, settings.Group, _older.ExistAsync, ConsumeAsync)
        {
            OnIdle = (idle, partitions) => LogIdle(log, idle, settings.Group, settings.Channel, partitions),
            OnKeptOut = settings.OnKeptOut,
            OldestRunning = OldestRunning,
            BeginsAt = beginsNow ? now : settings.Start,
            BeginsNow = beginsNow,
        };
        _member.Start();
    }

    /// <summary>The settings of the consumer.</summary>
    public ConsumerSettings Settings => _settings;

    /// <summary>Whether <see cref="DisposeAsync"/> was called.</summary>
    public bool IsLeaving => _ending.IsValueCreated;

    private IEnumerable<PartitionConsumer> Partitions => _core.Partitions.Cast<PartitionConsumer>();

    /// <summary>Cancels the running handlers, and starts no more.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            Partitions.ToList().ForEach(static partition => partition.Claim.Cancel());
        }
    }

    /// <summary>Starts no more messages, waits for the running handlers, stores the progress, and leaves the group.</summary>
    public ValueTask DisposeAsync() => new(_ending.Value);

    private async Task LeaveAsync()
    {
        lock (_gate)
        {
            Partitions.ToList().ForEach(static partition => partition.BeginLeave());
        }

        await _member.DisposeAsync().ConfigureAwait(false);
        await _older.DisposeAsync().ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
        _noPlace.Dispose();
        _failing.Dispose();
        _late.Dispose();
    }

    private async Task ConsumeAsync(PartitionClaim claim)
    {
        using var partition = new PartitionConsumer(_services, claim, _gate, Pump, _settings.OpenPartition);
        using var stopping = new CancellationTokenSource();
        lock (_gate)
        {
            _core.Add(partition);
            _services.Memory.AddPartitions(1);
        }

        var reading = partition.RunAsync(stopping.Token);
        await claim.FollowUntilRevokedAsync(Pump).ConfigureAwait(false);
        await _services.GuardAsync("Handing over a partition", () => HandOverAsync(partition), CancellationToken.None).ConfigureAwait(false);
        _services.Memory.AddPartitions(-1);
        await stopping.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
    }

    private async Task HandOverAsync(PartitionConsumer partition)
    {
        var pause = TimeSpan.FromMilliseconds(Math.Clamp(_settings.HandoverTimeout.TotalMilliseconds / 20, 50, ConsumerCore.WatchMilliseconds));
        for (var ended = _attemptEnded.Next; !TryRelease(); ended = _attemptEnded.Next)
        {
            await Waits.ForAnyAsync([ended], pause, _services.Time, CancellationToken.None).ConfigureAwait(false);
        }

        Pump();

        bool TryRelease()
        {
            lock (_gate)
            {
                var (cancels, isReleased) = _core.HandOver(partition, _services.Now);
                if (cancels)
                {
                    partition.Claim.Cancel();
                }

                return isReleased;
            }
        }
    }

    /// <summary>Starts as many messages as the concurrency allows.</summary>
    private void Pump()
    {
        lock (_gate)
        {
            var now = _services.Now;
            while (!_isCanceled && _core.TryStart(now) is { } attempt)
            {
                Start(attempt, now);
            }

            var due = _core.NextDue(now);
            if (due < _timerAt)
            {
                _timerAt = due;
                _timer.Change(TimeSpan.FromMilliseconds(Math.Min(due - now, int.MaxValue)), Timeout.InfiniteTimeSpan);
            }
        }
    }

    private void Start(Attempt attempt, long now)
    {
        var partition = (PartitionConsumer)attempt.Partition;
        try
        {
            attempt.Token = partition.Claim.Token;
            Queue(attempt, partition, partition.Handler);
        }
        catch (OutOfMemoryException)
        {
            _core.Retry(attempt, now + ConsumerCore.WatchMilliseconds);
        }
    }

    private void Queue(Attempt attempt, PartitionConsumer partition, IPartitionHandler? handler) => _ = Task.Run(() => RunAsync(attempt, partition, handler));

    /// <summary>Ends an attempt and starts the next ones in one step, so that the reader of a partition never sees a key wait for a free place.</summary>
    private void End(Attempt attempt, PartitionConsumer partition, Ending ending)
    {
        lock (_gate)
        {
            if (ending.DeferredUntil is { } until)
            {
                _core.Defer(attempt);
                _ = partition.ResumeAsync(attempt.Key, until);
            }
            else if (ending.RetryAfter is { } pause)
            {
                _core.Retry(attempt, _services.Now + (long)pause.TotalMilliseconds);
            }
            else
            {
                _core.Finish(attempt, ending.IsHandled, _services.Now);
            }

            if (_stuck.Remove(attempt, out var problem))
            {
                problem.Dispose();
            }

            partition.OnEnded(attempt, ending.IsHandled);
            _attemptEnded.Raise();
            Pump();
        }
    }

    [LoggerMessage(3273, LogLevel.Warning, "Consumers {Idle} of group {Group} receive no messages of channel {Channel}, which has only {Partitions} partitions, "
        + "each read by one consumer. To add partitions, run: chirps channels NAME --partitions COUNT")]
    private static partial void LogIdle(ILogger logger, string idle, string group, string channel, int partitions);
}

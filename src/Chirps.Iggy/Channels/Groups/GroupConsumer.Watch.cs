using Chirps.Channels.Monitoring;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <content>Finds slow handlers and outages, and reports when the consumer stands still.</content>
internal sealed partial class GroupConsumer
{
    /// <summary>The messages behind one whose handler runs for this long no longer take the memory that other keys need.</summary>
    private const long SlowMilliseconds = 2000;

    /// <summary>A handler that still runs this long after its token was canceled is reported, and no longer delays a handover.</summary>
    private const long StuckMilliseconds = 5000;

    private static readonly TimeSpan _watchInterval = TimeSpan.FromSeconds(1);

    private readonly DurableProblem _noPlace;
    private readonly DurableProblem _noSuccess;
    private volatile Exception? _lastFailure;
    private long _watchedAt = long.MinValue / 2;

    /// <summary>Returns the message of a partition that has run for the longest time.</summary>
    private RunningMessage? OldestRunning(int partition)
    {
        lock (_gate)
        {
            return _running.Where(attempt => attempt.Item.Message.Partition == partition).MinBy(static attempt => attempt.StartedAt) is { } oldest ? Describe(oldest) : null;
        }
    }

    private RunningMessage Describe(Attempt attempt)
    {
        var message = attempt.Item.Message;
        return new RunningMessage(message.Offset, message.Header?.ChosenKey, message.Header?.MessageId, TimeSpan.FromMilliseconds(_services.Now - attempt.StartedAt));
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            _timerAt = long.MaxValue;
        }

        Watch();
        Pump();
    }

    /// <summary>Runs the checks, unless they have just run. Each failure and each retry calls this.</summary>
    private void Watch()
    {
        lock (_gate)
        {
            var now = _services.Now;
            if (now - _watchedAt >= _watchInterval.TotalMilliseconds / 2)
            {
                _watchedAt = now;
                WatchSlowHandlers(now);
                WatchLongHandlers(now);
                WatchOutage(now);
            }
        }
    }

    private void WatchSlowHandlers(long now)
    {
        foreach (var attempt in _running.Where(attempt => attempt.Stuck is null && now - attempt.StartedAt >= SlowMilliseconds))
        {
            attempt.Partition.Change(work => work.Block(attempt.Item));
            if (attempt.Token.IsCancellationRequested || now >= attempt.TimesOutAt)
            {
                attempt.CanceledAt ??= now;
            }

            if (now - attempt.CanceledAt >= StuckMilliseconds)
            {
                attempt.Stuck = _services.Health.Track(ProblemKind.Handler, _settings.Channel, attempt.Item.Message.Partition);
                attempt.Stuck.Report($"group {_settings.Group}, offset {attempt.Item.Message.Offset}");
                attempt.Partition.Change(work => work.StopAwaiting(attempt.Item));
                _attemptEnded.Raise();
            }
        }
    }

    private void WatchLongHandlers(long now)
    {
        foreach (var attempt in _running.Where(attempt => !attempt.IsLong && now - attempt.StartedAt >= _settings.WarnAfter.TotalMilliseconds))
        {
            attempt.IsLong = true;
            var (offset, key, id, time) = Describe(attempt);
            LogLong(_log, _settings.Channel, _settings.Group, _node.Self.ToString(), (long)time.TotalSeconds, id, key, attempt.Item.Message.Partition, offset);
        }

        // A message that runs alone takes all places too.
        var isFull = _running.Count > 0 && (_running.Count >= _settings.Concurrency || _suspect is not null) && _running.All(static attempt => attempt.IsLong);
        if (isFull && _partitions.Exists(HasWaiting))
        {
            _noPlace.Report($"all its handlers have run for more than {_settings.WarnAfter.TotalSeconds:0.#} s, and messages wait");
        }
        else
        {
            _noPlace.Clear();
        }

        bool HasWaiting(PartitionConsumer partition) => partition.Read(work => work.HasMoreThan(_running.Count(attempt => attempt.Partition == partition)));
    }

    private void WatchOutage(long now)
    {
        if (_settings.OutageExtension is null)
        {
            return;
        }

        var probed = _outage.Observe(now, _partitions.Sum(partition => partition.Read(work => work.KeysFailedAfter(_outage.SucceededAt))));
        _partitions.ForEach(partition => partition.Change(work =>
        {
            work.IsProbing = _outage.IsProbing;
            work.ExtendRetries(now, probed, _outage.Extension);
        }));
        if (_outage.IsActive)
        {
            _noSuccess.Report($"at least {Outage.KeysMin} keys fail and none succeeds, with {_lastFailure?.GetType()}");
        }
        else
        {
            _noSuccess.Clear();
        }
    }

    [LoggerMessage(3280, LogLevel.Warning, "A consumer of channel {Channel}, group {Group}, on node {Node} has run for {Seconds} s with message {MessageId}, key {Key}, at partition {Partition}, "
        + "offset {Offset}. ConsumeOptions.Timeout cancels such a handler, and WarnAfter delays this warning")]
    private static partial void LogLong(ILogger logger, string channel, string group, string node, long seconds, Guid? messageId, string? key, int partition, ulong offset);
}

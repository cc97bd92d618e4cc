using Chirps.Channels.Groups.Core;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Retries;
using Chirps.Iggy.Durable;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <content>Reports slow handlers, and when the consumer stands still.</content>
internal sealed partial class GroupConsumer
{
    private readonly Dictionary<Attempt, DurableProblem> _stuck = [];
    private readonly DurableProblem _noPlace;
    private readonly DurableProblem _failing;
    private readonly DurableProblem _late;
    private Type? _lastFailure;
    private long _watchedAt = long.MinValue / 2;

    /// <summary>Returns the message of a partition that has run for the longest time.</summary>
    private RunningMessage? OldestRunning(int partition)
    {
        lock (_gate)
        {
            return _core.Running.Where(attempt => attempt.Message.Partition == partition).MinBy(static attempt => attempt.StartedAt) is { } oldest ? Describe(oldest) : null;
        }
    }

    private RunningMessage Describe(Attempt attempt)
    {
        var message = attempt.Message;
        var id = message.Header?.MessageId == Guid.Empty ? null : message.Header?.MessageId;
        return new RunningMessage(message.Offset, message.Header?.ChosenKey, id, TimeSpan.FromMilliseconds(_services.Now - attempt.StartedAt));
    }

    private void OnTimer()
    {
        lock (_gate)
        {
            // The timer also runs for each retry.
            var now = _services.Now;
            _timerAt = long.MaxValue;
            if (now - _watchedAt >= ConsumerCore.WatchMilliseconds / 2)
            {
                _watchedAt = now;
                Report(_core.Watch(now));
            }

            Pump();
        }
    }

    private void Report(Findings findings)
    {
        foreach (var attempt in findings.Stuck)
        {
            var problem = _stuck[attempt] = _services.Health.Track(ProblemKind.Handler, _settings.Channel, attempt.Message.Partition);
            problem.Report($"group {_settings.Group}, offset {attempt.Message.Offset}");
            _attemptEnded.Raise();
        }

        foreach (var attempt in findings.Long)
        {
            var (offset, key, id, time) = Describe(attempt);
            LogLong(_log, _settings.Channel, _settings.Group, _node.Self.ToString(), (long)time.TotalSeconds, id, key, attempt.Message.Partition, offset);
        }

        if (findings.HasSlowHandlers)
        {
            _member.KeepTimeout();
        }

        _noPlace.Set(findings.HasNoPlace ? $"all its handlers have run for more than {_settings.WarnAfter.TotalSeconds:0.#} s, and messages wait" : null);
        _late.Set(findings.IsLate ? $"a key has been failing for more than {_settings.WarnAfter.TotalSeconds:0.#} s; event 3270 names it" : null);
        _failing.Set(findings.IsFailing ? $"at least {RetryRule.OutageKeys} keys keep failing, with {_lastFailure?.ToString() ?? "an error of their former owner"}" : null);
    }

    [LoggerMessage(3280, LogLevel.Warning, "A consumer of channel {Channel}, group {Group}, on node {Node} has run for {Seconds} s with message {MessageId}, key {Key}, at partition {Partition}, "
        + "offset {Offset}. ConsumeOptions.Timeout cancels such a handler, and WarnAfter delays this warning")]
    private static partial void LogLong(ILogger logger, string channel, string group, string node, long seconds, Guid? messageId, string? key, int partition, ulong offset);
}

using System.Collections.Concurrent;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Reports subscribers and responders that take unusually long for a message. It looks at them once a second, so a message costs nothing. Thread-safe.</summary>
internal sealed partial class HandlerWatch : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Watched, bool> _watched = new();
    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly GuardedTimer _timer;
    private volatile string? _problem;

    public HandlerWatch(INodeContext node, TimeProvider time, ILogger log)
    {
        (_node, _time, _log) = (node, time, log);
        _timer = new GuardedTimer(Check, log);
        _timer.Change(_interval, Timeout.InfiniteTimeSpan);
        node.AddCheck(() => _problem is { } text ? new HealthCheck("handlers", true, text) { IsDegraded = true } : null);
    }

    /// <summary>Watches a pump until it has ended.</summary>
    public void Add<T>(HandlerPump<T> pump, string topic, SubscribeOptions options, Func<T, InboundMessage> messageOf)
    {
        var watched = new Watched(topic, options, () => Array.ConvertAll(pump.Running(), item => messageOf(item)), () => pump.Unfinished);
        _watched[watched] = true;
        _ = pump.Ended.ContinueWith(ended => _watched.TryRemove(watched, out _), TaskScheduler.Default);
    }

    public void Dispose() => _timer.Dispose();

    private void Check()
    {
        var blocked = _watched.Select(one => Check(one.Key)).OfType<string>().Order(StringComparer.Ordinal).ToArray();
        _problem = blocked.Length > 1 ? $"{blocked[0]} (and {blocked.Length - 1} more)" : blocked.FirstOrDefault();
        _timer.Change(_interval, Timeout.InfiniteTimeSpan);
    }

    /// <returns>The problem, if long handlers take all places and messages wait.</returns>
    private string? Check(Watched watched)
    {
        var running = watched.Unfinished() == 0 ? [] : watched.Running();
        if (running.Length == 0)
        {
            watched.Runs.Clear();
            return null;
        }

        var (runs, limit) = (new Dictionary<InboundMessage, Run>(), HandlerTimeout.OrForever(watched.Options.WarnAfter));
        foreach (var message in running)
        {
            var run = runs[message] = watched.Runs.GetValueOrDefault(message) ?? new Run(_time.GetTimestamp());
            var time = _time.GetElapsedTime(run.SeenAt);
            if (!run.IsLong && time >= limit)
            {
                run.IsLong = true;
                LogLong(_log, watched.Topic, _node.Self.ToString(), (long)time.TotalSeconds, message.MessageId, message.From.ToString());
            }
        }

        watched.Runs = runs;
        var (oldest, since) = runs.MinBy(static run => run.Value.SeenAt);
        return runs.Values.Count(static run => run.IsLong) >= watched.Options.Concurrency && watched.Unfinished() > running.Length
            ? $"topic {watched.Topic} stands still: its handler has run for {_time.GetElapsedTime(since.SeenAt).TotalSeconds:0} s with message {oldest.MessageId} from {oldest.From}"
            : null;
    }

    [LoggerMessage(2709, LogLevel.Warning, "The handler of topic {Topic} on node {Node} has run for {Seconds} s with message {MessageId} from {Sender}, including retries. "
        + "SubscribeOptions.Timeout cancels such a handler, and WarnAfter delays this warning")]
    private static partial void LogLong(ILogger logger, string topic, string node, long seconds, Guid messageId, string sender);

    private sealed class Watched(string topic, SubscribeOptions options, Func<InboundMessage[]> running, Func<long> unfinished)
    {
        public string Topic => topic;

        public SubscribeOptions Options => options;

        public Func<InboundMessage[]> Running => running;

        public Func<long> Unfinished => unfinished;

        /// <summary>The messages that ran at the last check.</summary>
        public Dictionary<InboundMessage, Run> Runs { get; set; } = [];
    }

    private sealed record Run(long SeenAt)
    {
        public bool IsLong { get; set; }
    }
}

using System.Collections.Concurrent;
using Chirps.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Counts the messages and events that this node discards, and warns of them with their number. Thread-safe.</summary>
/// <remarks>Losses come in bursts, often on a transport's thread. So they are only added up there, and each cause and subject is logged at most once a minute.</remarks>
internal sealed partial class Losses(MetricTable metrics)
{
    /// <summary>Further subjects are added up under one name.</summary>
    public const int SubjectsMax = 256;

    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private const string OtherSubjects = "(others)";

    private readonly CounterFamily _counter = metrics.Counter(
        "chirps.losses", "{message}", "Control and Durable messages, and events, that did not reach a reader on this node, by cause.", MetricLabels.Of<LossCause>("cause"));

    private readonly ConcurrentDictionary<(LossCause Cause, string Subject), Tally> _tallies = new();

    /// <summary>Returns how many messages a reader skips that wanted one offset and got another. None if its partition has begun again.</summary>
    public static long Between(ulong wanted, ulong first) => first > wanted ? (long)(first - wanted) : 0;

    /// <summary>Counts a loss that the caller logs itself, with more details.</summary>
    public void Count(LossCause cause, long count) => _counter.Add((int)cause, count);

    /// <summary>Counts a loss, and includes it in the next warning about its subject.</summary>
    /// <param name="cause">The cause.</param>
    /// <param name="subject">The topic, channel or stream.</param>
    /// <param name="count">The number of messages or events.</param>
    public void Report(LossCause cause, string subject, long count = 1)
    {
        Count(cause, count);
        while (count > 0 && !TallyOf(cause, subject).TryAdd(count))
        {
            // Log has just retired that tally, and removes it.
        }
    }

    /// <summary>Logs the warnings that are due. One call at a time.</summary>
    /// <param name="logger">The log.</param>
    /// <param name="now">The time on a monotonic clock; <see cref="TimeSpan.MaxValue"/> to log all that is left.</param>
    public void Log(ILogger logger, TimeSpan now)
    {
        foreach (var (key, tally) in _tallies)
        {
            if (now - tally.LoggedAt < Pause)
            {
                continue;
            }

            var count = tally.TakeOrRetire();
            if (count == 0)
            {
                _tallies.TryRemove(key, out _);
                continue;
            }

            tally.LoggedAt = now;
            Warn(logger, key.Cause, key.Subject, count);
        }
    }

    private static void Warn(ILogger logger, LossCause cause, string subject, long count)
    {
        Action<ILogger, string, long> log = cause switch
        {
            LossCause.SubscriberFull => LogSubscriberFull,
            LossCause.WatcherFull => LogWatcherFull,
            LossCause.HttpReaderSlow => LogHttpReaderSlow,
            LossCause.Gap => LogGap,
            LossCause.Foreign => LogForeign,
            LossCause.Takeover => LogTakeover,
            LossCause.Unsubscribed => LogUnsubscribed,
            _ => LogGivenUp,
        };
        log(logger, subject, count);
    }

    private Tally TallyOf(LossCause cause, string subject)
    {
        if (_tallies.TryGetValue((cause, subject), out var known))
        {
            return known;
        }

        return _tallies.GetOrAdd((cause, _tallies.Count < SubjectsMax ? subject : OtherSubjects), static _ => new Tally());
    }

    [LoggerMessage(2080, LogLevel.Warning,
        "A subscription to {Topic} dropped {Count} Control messages, because its queue was full. Raise its Concurrency or Capacity, or send the messages as Durable")]
    private static partial void LogSubscriberFull(ILogger logger, string topic, long count);

    [LoggerMessage(2081, LogLevel.Warning, "A watcher of {Subject} missed {Count} changes, because it reads them too slowly. Move slow work out of its loop, and let it read the current state again")]
    private static partial void LogWatcherFull(ILogger logger, string subject, long count);

    [LoggerMessage(2082, LogLevel.Warning, "The HTTP stream {Path} dropped {Count} events and is closed, because its reader is too slow. Read faster, or replay a durable channel")]
    private static partial void LogHttpReaderSlow(ILogger logger, string path, long count);

    [LoggerMessage(2083, LogLevel.Warning,
        "A reader of {Channel} skipped up to {Count} messages that are damaged, or were removed before it read them. Raise the retention, or check the disk of the server")]
    private static partial void LogGap(ILogger logger, string channel, long count);

    [LoggerMessage(2084, LogLevel.Warning, "Skipped {Count} messages in {Channel} that lack the headers of Chirps. Let other programs write to their own channels")]
    private static partial void LogForeign(ILogger logger, string channel, long count);

    [LoggerMessage(2085, LogLevel.Warning,
        "This silo now publishes the broadcasts of {Topic}, and had no room for {Count} that the previous one has not confirmed. Subscribers may miss them. To avoid that, use a durable channel")]
    private static partial void LogTakeover(ILogger logger, string topic, long count);

    [LoggerMessage(2086, LogLevel.Warning, "Gave up {Count} messages of {Channel}, which cannot have dead letters. Correct the subscriber, and replay the channel")]
    private static partial void LogGivenUp(ILogger logger, string channel, long count);

    [LoggerMessage(2087, LogLevel.Warning, "A subscription to {Topic} was ended before it had handled {Count} Control messages. End it with DisposeAsync, or send the messages as Durable")]
    private static partial void LogUnsubscribed(ILogger logger, string topic, long count);

    /// <summary>The losses of one cause and subject that are not logged yet.</summary>
    private sealed class Tally
    {
        private const long Retired = long.MinValue;

        private long _count;

        /// <summary>When the last warning was logged; <see langword="null"/> before the first.</summary>
        public TimeSpan? LoggedAt { get; set; }

        public bool TryAdd(long count) => Interlocked.Add(ref _count, count) > 0;

        /// <summary>Takes the number. If there is none, the tally accepts no further ones.</summary>
        public long TakeOrRetire() => Interlocked.CompareExchange(ref _count, Retired, 0) == 0 ? 0 : Interlocked.Exchange(ref _count, 0);
    }
}

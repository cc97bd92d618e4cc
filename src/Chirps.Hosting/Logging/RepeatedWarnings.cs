using System.Collections;
using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>
/// Logs repeated warnings and errors only once, followed by their number once a minute. Two are considered equal if their events and fields are equal,
/// except for numbers in texts and ports in addresses. An Information event in the same category can mean a recovery, so later warnings are logged again.
/// </summary>
/// <remarks>Its loggers do not pass on failures of logging providers. The loops of a node log while they handle errors, and would end.</remarks>
/// <param name="loggers">The loggers of the host, which owns them.</param>
/// <param name="clock">The clock.</param>
internal sealed partial class RepeatedWarnings(ILoggerFactory loggers, TimeProvider clock) : ILoggerFactory
{
    /// <summary>How long a repeated warning is only counted.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    /// <summary>The maximum number of different warnings that are counted. Further ones are logged each time.</summary>
    private const int KindsMax = 1024;

    /// <summary>Fields that are ignored in the comparison, because they differ each time.</summary>
    private static readonly string[] _passing = ["Attempt", "Connection", "Count", "Message", "MessageId", "Milliseconds", "Offset", "{OriginalFormat}"];

    private readonly ILogger _log = loggers.CreateLogger<RepeatedWarnings>();
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Category, string Warning), Repetition> _repetitions = [];

    public ILogger CreateLogger(string categoryName) => new Counting(this, categoryName, loggers.CreateLogger(categoryName).Guarded()).Guarded(loggers);

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    public void Dispose() => End(static _ => true);

    /// <returns>Whether the warning is the first of its kind.</returns>
    private bool IsNew((string Category, string Warning) key, Action<int, TimeSpan> report)
    {
        lock (_gate)
        {
            if (_repetitions.TryGetValue(key, out var known))
            {
                known.Count++;
                // Keep the last warning for the report, because its fields are the most recent.
                known.Report = report;
                return false;
            }

            if (_repetitions.Count < KindsMax)
            {
                var timer = new GuardedTimer(() => Turn(key), _log, clock);
                _repetitions[key] = new Repetition(report, clock.GetTimestamp(), timer);
                timer.Change(Window, Window);
            }

            return true;
        }
    }

    /// <summary>Called after each minute: reports how often the warning was repeated, or forgets it.</summary>
    private void Turn((string Category, string Warning) key)
    {
        var say = () => { };
        lock (_gate)
        {
            if (_repetitions.TryGetValue(key, out var known))
            {
                say = Take(known);
                if (known.Count == 0)
                {
                    _repetitions.Remove(key);
                    known.Timer.Dispose();
                }

                known.Count = 0;
            }
        }

        say();
    }

    private void End(Func<string, bool> isOf)
    {
        var says = new List<Action>();
        lock (_gate)
        {
            foreach (var (key, known) in _repetitions.Where(one => isOf(one.Key.Category)).ToArray())
            {
                says.Add(Take(known));
                known.Timer.Dispose();
                _repetitions.Remove(key);
            }
        }

        says.ForEach(static say => say());
    }

    /// <summary>Returns an action that logs the report. Call it without the lock.</summary>
    private Action Take(Repetition known)
    {
        var (count, report, elapsed) = (known.Count, known.Report, clock.GetElapsedTime(known.Since));
        known.Since = clock.GetTimestamp();
        return count == 0 ? static () => { } : () => report(count, elapsed);
    }

    /// <summary>Matches separate numbers, including ports, but not those within names and addresses.</summary>
    [GeneratedRegex(@"(?<![\w.-])\d+(\.\d+)?(?!\.?\w|-)")]
    private static partial Regex Numbers();

    /// <summary>A directory keeps its numbers, because those of partitions differ in nothing else.</summary>
    private static string? SubjectOf(KeyValuePair<string, object?> field)
        => field.Key == "Directory" || field.Value is int or uint or long or ulong ? Convert.ToString(field.Value, CultureInfo.InvariantCulture) : Alike(field.Value);

    private static string Alike(object? value) => Numbers().Replace(Convert.ToString(value, CultureInfo.InvariantCulture) ?? "", "#");

    private sealed class Repetition(Action<int, TimeSpan> report, long since, GuardedTimer timer)
    {
        public int Count { get; set; }

        public Action<int, TimeSpan> Report { get; set; } = report;

        public long Since { get; set; } = since;

        public GuardedTimer Timer { get; } = timer;
    }

    private sealed class Counting(RepeatedWarnings owner, string category, ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            exception = exception?.Readable();
            if (logLevel == LogLevel.Information)
            {
                owner.End(ended => ended == category);
            }
            else if (logLevel is LogLevel.Warning or LogLevel.Error && state is IReadOnlyList<KeyValuePair<string, object?>> fields)
            {
                var subject = fields.Where(static field => Array.IndexOf(_passing, field.Key) < 0).Select(SubjectOf);
                // Separate the fields with the ASCII unit separator, which none of them contains.
                var warning = string.Join('\u001f', subject.Prepend($"{eventId.Id} {exception?.GetType()} {Alike(exception?.Message)}"));
                if (!owner.IsNew((category, warning), Summarize))
                {
                    return;
                }
            }

            inner.Log(logLevel, eventId, state, exception, formatter);

            void Summarize(int count, TimeSpan time)
            {
                if (inner.IsEnabled(logLevel))
                {
                    var summary = new Repeated((IReadOnlyList<KeyValuePair<string, object?>>)state!, formatter(state, exception), count, time);
                    inner.Log(logLevel, eventId, summary, null, static (summary, _) => summary.ToString());
                }
            }
        }
    }

    /// <summary>The fields of the last warning, with the number of repetitions.</summary>
    private sealed class Repeated(IReadOnlyList<KeyValuePair<string, object?>> fields, string text, int count, TimeSpan time) : IReadOnlyList<KeyValuePair<string, object?>>
    {
        private readonly KeyValuePair<string, object?>[] _fields = [new("Repeated", count), .. fields];

        public int Count => _fields.Length;

        public KeyValuePair<string, object?> this[int index] => _fields[index];

        public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() => _fields.AsEnumerable().GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{text} ({count} more {(count == 1 ? "time" : "times")} in {Math.Ceiling(time.TotalSeconds)} s)");
    }
}

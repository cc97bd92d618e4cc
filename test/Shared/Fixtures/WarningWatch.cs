using System.Collections.Concurrent;
using System.Globalization;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests;

/// <summary>
/// Records the warnings, errors and losses of the nodes of one fixture. A healthy run has none, so each one fails the test unless <see cref="ExpectsAttribute"/> names it.
/// A fixture that several tests share also accepts what the earlier ones expected, because an effect can outlast its test. Thread-safe.
/// </summary>
public sealed partial class WarningWatch : ILoggerProvider
{
    /// <summary>What every test accepts, because the machine or the tests beside it can cause it.</summary>
    private static readonly string[] _accepted =
    [
        // The setup of the tests.
        "2013", // the development authority
        "2062", // the nodes of a fixture share a data directory, and start in any order
        "2070", // a test changes a setting only on the node that it examines
        "2087", // a test stops listening when it has seen what it waits for
        "2012", "2548", // no QUIC library
        "Orleans.Runtime.Silo.100405", // no server GC
        "Microsoft.AspNetCore.DataProtection", // the first run creates a key

        // A node still calls a stopped peer, and the system has given that port to a node of another test.
        "2102.UntrustedAuthority", "2503.UntrustedAuthority", "2553.UntrustedAuthority", "2572.UntrustedAuthority",
        "2401", "udp_packets_dropped:not_authentic", "udp_packets_dropped:not_a_packet",

        "3286", // a test ends while messages are queued

        // An overloaded machine.
        "2014", // the others did not confirm a leave in time
        "2063", // a slow disk
        "2704", // a slow handler
        "4123", // the mesh declared a stalled silo dead
        "6020", "6023", // an election, or the handover of a voter's seat, takes long
        "Orleans.Runtime.Watchdog", "Orleans.Runtime.AsyncTimer", "Orleans.Runtime.MembershipService", // a stalled process, and probes that it misses
        "Orleans.Runtime.Scheduler.WorkItemGroup", "Orleans.Runtime.SiloLifecycleSubject.100452", // a slow turn or stage
        "Microsoft.AspNetCore.Server.Kestrel.22", // a late heartbeat

        // Races that are part of a protocol.
        "raft_message_drops:no_group", "raft_message_drops:not_delivered", // voters start and stop at different moments, and Raft repeats
        "Orleans.Streams.StreamConsumerExtension.103407", // an item crosses the end of its subscription
    ];

    private static readonly AsyncLocal<ConcurrentDictionary<WarningWatch, bool>> _current = new();

    private readonly ConcurrentDictionary<WarningWatch, bool> _ofCollection = _current.Value ?? throw new InvalidOperationException("Create the fixture in a test, or let xunit create it.");
    private readonly ConcurrentQueue<(string Name, string Text)> _seen = new();
    private readonly HashSet<string> _expected = [.. _accepted];
    private volatile bool _isTearingDown;
    private volatile bool _hasEnded;

    public WarningWatch() => _ofCollection[this] = true;

    /// <summary>Starts the checks of a test collection. Every watch that is created in this asynchronous flow belongs to it.</summary>
    /// <returns>A function to call after each test with what the test expects. It returns what else was seen.</returns>
    public static Func<IEnumerable<object>, string[]> BeginCollection()
    {
        var watches = _current.Value = new();
        return expected => [.. watches.Keys.SelectMany(watch => watch.EndTest(expected))];
    }

    /// <summary>Returns loggers that are watched.</summary>
    /// <param name="other">Also receives the events, from the level Debug.</param>
    public ILoggerFactory CreateLoggers(ILogger? other = null)
        => new LoggerFactory(other is null ? [this] : [this, new SingleLoggerProvider(other)], new LoggerFilterOptions { MinLevel = LogLevel.Debug });

    /// <summary>
    /// Call it before the fixture stops its nodes. The nodes that still run, in any fixture of the test, then lose peers and servers and rightly report that.
    /// So for the rest of the test only their errors of Chirps count. Fixtures that are created later are watched as usual.
    /// </summary>
    public void BeginTeardown()
    {
        _hasEnded = true;
        foreach (var watch in _ofCollection.Keys)
        {
            watch.ReadLosses();
            watch._isTearingDown = true;
        }
    }

    public ILogger CreateLogger(string categoryName) => new Logger(this, categoryName);

    void IDisposable.Dispose()
    {
    }

    private string[] EndTest(IEnumerable<object> expected)
    {
        _expected.UnionWith(expected.Select(static name => Convert.ToString(name, CultureInfo.InvariantCulture)!));
        if (_hasEnded)
        {
            _ofCollection.TryRemove(this, out _);
        }
        else
        {
            ReadLosses();
            _isTearingDown = false;
        }

        var seen = new List<(string Name, string Text)>();
        while (_seen.TryDequeue(out var one))
        {
            seen.Add(one);
        }

        return [.. seen.Where(one => !IsExpected(one.Name)).DistinctBy(static one => one.Name).Select(static one => $"{one.Name}\t{one.Text}")];
    }

    private bool IsExpected(string name) => _expected.Any(start => name == start || name.StartsWith($"{start}.", StringComparison.Ordinal));

    /// <summary>Implemented where tests have nodes.</summary>
    partial void ReadLosses();

    private sealed class Logger(WarningWatch watch, string category) : ILogger
    {
        private readonly bool _isChirps = category.StartsWith("Chirps.", StringComparison.Ordinal);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => watch._isTearingDown ? _isChirps && logLevel >= LogLevel.Error : logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                var refusal = (state as IEnumerable<KeyValuePair<string, object?>>)?.FirstOrDefault(static field => field.Key == "Refusal").Value;
                var name = _isChirps ? $"{eventId.Id}.{refusal}".TrimEnd('.') : $"{category}.{eventId.Id}";
                watch._seen.Enqueue((name, $"{logLevel}: {formatter(state, exception)} {exception}"));
            }
        }
    }
}

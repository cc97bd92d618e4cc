using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>What can stop durable messages although the server is connected.</summary>
internal enum ProblemKind
{
    Read,
    Channel,
    Progress,
    Claims,
    DeadLetter,
    Handler,
    Outbox,
    NoPlace,
    ManyFail,
    Subscriptions,
    AbsentClass,
    KeptOut,
    Timed,
    Overdue,

    /// <summary>One key keeps failing. Its retries are logged already, and it should wake nobody, so it is only shown.</summary>
    Late,
}

/// <summary>The current problems of all readers. The status, the health check and a metric show them. Each is logged once, however many readers have it. Thread-safe.</summary>
internal sealed partial class DurableHealth(ILogger log, TimeProvider time)
{
    private readonly Lock _gate = new();

    /// <summary>The reporters of each problem. They remove themselves when they are disposed, which bounds the table.</summary>
    private readonly OrderedDictionary<(ProblemKind Kind, string Channel, int Partition), (string Text, int Reporters)> _problems = [];

    private long _deadLetters;

    /// <summary>Called with channel, partition and reason when a partition cannot be read, and without a reason when it can again.</summary>
    public Action<string, int, string?>? PartitionChanged { get; init; }

    /// <summary>How many messages the readers have given up.</summary>
    public long DeadLetters => Volatile.Read(ref _deadLetters);

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _problems.Keys.Count(static key => key.Kind != ProblemKind.Late);
            }
        }
    }

    /// <summary>The oldest problem, as text for operators; <see langword="null"/> if there is none.</summary>
    public string? Text
    {
        get
        {
            lock (_gate)
            {
                return _problems.Count switch
                {
                    0 => null,
                    1 => _problems.GetAt(0).Value.Text,
                    var count => $"{_problems.GetAt(0).Value.Text} (and {count - 1} more)",
                };
            }
        }
    }

    public void CountDeadLetter() => Interlocked.Increment(ref _deadLetters);

    /// <summary>Returns the means for one reader to report one kind of problem.</summary>
    public DurableProblem Track(ProblemKind kind, string channel = "", int partition = 0) => new(this, (kind, channel, partition), time);

    internal void Add((ProblemKind Kind, string Channel, int Partition) key, string why)
    {
        var (kind, channel, partition) = key;
        var what = kind switch
        {
            ProblemKind.Read => $"partition {partition} of channel {channel} cannot be read",
            ProblemKind.Channel => $"channel {channel} cannot be opened",
            ProblemKind.Progress => $"the progress in partition {partition} of channel {channel} cannot be stored",
            ProblemKind.Claims => $"groups get no messages, because their claims in channel {DurableChannels.GroupLog} cannot be renewed",
            ProblemKind.DeadLetter => $"a dead letter of {channel} cannot be stored, and later messages wait for it",
            ProblemKind.Subscriptions => $"the subscriptions of channel {channel} cannot be read or stored, and its events wait for them",
            ProblemKind.AbsentClass => $"no silo has {channel}",
            ProblemKind.KeptOut => $"this node does not read channel {channel}",
            ProblemKind.Timed => $"{channel} cannot be published",
            ProblemKind.Overdue => "delayed messages are overdue",
            ProblemKind.Late => $"{channel} is late",
            ProblemKind.Outbox => "the outbox does not move",
            ProblemKind.NoPlace or ProblemKind.ManyFail => $"{channel} stands still",
            _ => $"a handler of partition {partition} of channel {channel} does not end although its token is canceled",
        };
        var text = $"{what}: {why.TrimEnd('.')}";
        lock (_gate)
        {
            var isKnown = _problems.TryGetValue(key, out var known);
            _problems[key] = (text, known.Reporters + 1);
            if (isKnown)
            {
                return;
            }
        }

        if (kind == ProblemKind.Read)
        {
            LogNotRead(log, partition, channel, why);
            PartitionChanged?.Invoke(channel, partition, why);
        }
        else if (kind is not (ProblemKind.Late or ProblemKind.DeadLetter)) // the writer of a dead letter logs it, with the position of the message
        {
            LogProblem(log, text);
        }
    }

    internal void Remove((ProblemKind Kind, string Channel, int Partition) key, bool isSolved)
    {
        string text;
        lock (_gate)
        {
            (text, var reporters) = _problems[key];
            if (reporters > 1)
            {
                _problems[key] = (text, reporters - 1);
                return;
            }

            _problems.Remove(key);
        }

        if (key.Kind == ProblemKind.Read)
        {
            PartitionChanged?.Invoke(key.Channel, key.Partition, null);
        }

        if (isSolved && key.Kind == ProblemKind.Read)
        {
            LogReadAgain(log, key.Partition, key.Channel);
        }
        else if (isSolved && key.Kind != ProblemKind.Late)
        {
            LogSolved(log, text);
        }
    }

    [LoggerMessage(3255, LogLevel.Warning, "Partition {Partition} of channel {Channel} cannot be read, and will be retried. Other partitions are not affected: {Why}")]
    private static partial void LogNotRead(ILogger logger, int partition, string channel, string why);

    [LoggerMessage(3256, LogLevel.Information, "Partition {Partition} of channel {Channel} can be read again")]
    private static partial void LogReadAgain(ILogger logger, int partition, string channel);

    [LoggerMessage(3276, LogLevel.Warning, "Durable messages are held up: {Problem}")]
    private static partial void LogProblem(ILogger logger, string problem);

    [LoggerMessage(3277, LogLevel.Information, "This problem has ended: {Problem}")]
    private static partial void LogSolved(ILogger logger, string problem);
}

/// <summary>One possible problem of one reader. Thread-safe.</summary>
internal sealed class DurableProblem(DurableHealth health, (ProblemKind Kind, string Channel, int Partition) key, TimeProvider time) : IDisposable
{
    /// <summary>How long refusals must last on one connection. A server that shuts down refuses all requests for some time, with various errors.</summary>
    public static readonly TimeSpan RefusalTime = TimeSpan.FromSeconds(5);

    /// <summary>The same for missing answers. A cluster replaces a server in less time.</summary>
    public static readonly TimeSpan SilenceTime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private (StoreConnection Connection, long Since)? _failing;
    private volatile bool _isReported;

    public bool IsReported => _isReported;

    /// <summary>Returns how long an error must last before it is reported. Without one, an answer is missing.</summary>
    public static TimeSpan TimeFor(Exception? failure) => failure is StoreException { IsAnswer: true } ? RefusalTime : SilenceTime;

    /// <summary>Records a failure, and reports the problem once failures have lasted for a time.</summary>
    /// <param name="why">The reason.</param>
    /// <param name="connection">The current connection; <see langword="null"/> without one, which the status already shows.</param>
    /// <param name="lasting">The time.</param>
    public void Fail(string why, StoreConnection? connection, TimeSpan lasting)
    {
        lock (_gate)
        {
            if (_failing?.Connection != connection)
            {
                _failing = connection is null ? null : (connection.Value, time.GetTimestamp());
            }

            if (_failing is { } failing && time.GetElapsedTime(failing.Since) >= lasting)
            {
                Report(why);
            }
        }
    }

    /// <summary>Records that one step of the work has succeeded, so failures must last the whole time again. A problem that is reported stays.</summary>
    public void RestartTime()
    {
        lock (_gate)
        {
            _failing = null;
        }
    }

    /// <summary>Reports the problem at once.</summary>
    public void Report(string why)
    {
        lock (_gate)
        {
            if (!_isReported)
            {
                _isReported = true;
                health.Add(key, why);
            }
        }
    }

    /// <summary>Reports the problem, or its end for <see langword="null"/>.</summary>
    public void Set(string? why)
    {
        if (why is null)
        {
            Clear();
        }
        else
        {
            Report(why);
        }
    }

    /// <summary>Records a success.</summary>
    public void Clear() => End(isSolved: true);

    public void Dispose() => End(isSolved: false);

    private void End(bool isSolved)
    {
        lock (_gate)
        {
            _failing = null;
            if (_isReported)
            {
                _isReported = false;
                health.Remove(key, isSolved);
            }
        }
    }
}

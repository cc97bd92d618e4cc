using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Faults;

// This file and AdapterEntries.cs are all that workers and checkers share. They use no type of Chirps.

/// <summary>Seconds on the monotonic clock, which is the same for all processes of a machine.</summary>
public static class Clock
{
    public static double Now => Math.Round(Stopwatch.GetElapsedTime(0).TotalSeconds, 6);
}

/// <summary>The lines that a worker accepts on standard input.</summary>
public static class Commands
{
    public const string EndLoad = "end-load";
    public const string Measure = "measure";
    public const string BlockPool = "block-pool";
    public const double BlockPoolSeconds = 6;

    /// <summary>From now on, the leader works for a while after it was told to stop. Only for cases in which no lease expires.</summary>
    public const string StopSlowly = "stop-slowly";
}

/// <summary>One line of a journal: the name of the type, a space, and the properties as JSON.</summary>
public abstract record Entry
{
    private static readonly JsonSerializerOptions _json = new() { Converters = { new JsonStringEnumConverter() }, Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly Dictionary<string, Type> _types = typeof(Entry).Assembly.GetExportedTypes().Where(static type => type.BaseType == typeof(Entry)).ToDictionary(static type => type.Name);

    public double At { get; init; } = Clock.Now;

    /// <summary>The process that wrote the entry: <c>n1.2</c> is the second one of node n1.</summary>
    [JsonIgnore]
    public string Process { get; init; } = "";

    [JsonIgnore]
    public string Node => NodeOf(Process);

    public static string NodeOf(string process) => process.Split('.')[0];

    public static Entry Parse(string line, string process)
    {
        var space = line.IndexOf(' ', StringComparison.Ordinal);
        var entry = (Entry)JsonSerializer.Deserialize(line.AsSpan(space), _types[line[..space]], _json)!;
        return entry with { Process = process };
    }

    public string ToLine() => $"{GetType().Name} {JsonSerializer.Serialize(this, GetType(), _json)}\n";
}

/// <summary>Written twice a second.</summary>
/// <param name="IsReady">The result of the health check.</param>
/// <param name="Problem">Its description.</param>
/// <param name="Members">The processes of the live members; the name of the node while its process is not known.</param>
/// <param name="Connections">Connections opened since the start.</param>
/// <param name="Losses">The counters of losses that are not zero, by name and reason.</param>
/// <param name="ProcessorTime">Seconds of processor time since the start.</param>
public sealed record Status(bool IsReady, string Problem, string[] Members, long Connections, Dictionary<string, long> Losses, double ProcessorTime) : Entry;

/// <summary>The answer to <see cref="Commands.Measure"/>. The heap is measured after a full collection.</summary>
public sealed record Resources(long HeapBytes, long ResidentBytes, int Handles, int Threads) : Entry;

/// <summary>A warning or an error in the log.</summary>
public sealed record Logged(bool IsError, string Category, int EventId, string Text) : Entry;

public sealed record DeclaredDead(string Member) : Entry;

/// <summary>A kind of operation. A process numbers the operations of each flow from 1.</summary>
public enum Flow
{
    Control,
    Request,
    Channel,
    Inbox,
    Broadcast,
    ByteStream,
    Http,
    GrainCall,
    GrainMessage,
    GrainChannel,
    Emit,
    GrainEvent,
    HubResult,
    Delayed,

    /// <summary>A delayed message that is canceled at once. It counts as confirmed if that has succeeded before its time.</summary>
    Canceled,
}

/// <summary>What the caller of an operation was told.</summary>
public enum Outcome
{
    /// <summary>Delivered, stored, written, or answered correctly.</summary>
    Confirmed,

    /// <summary>Stored in the sender's outbox.</summary>
    Queued,

    /// <summary>It certainly had no effect.</summary>
    Refused,
    Unknown,

    /// <summary>It reported success, with an answer that is wrong or incomplete.</summary>
    Wrong,
}

/// <summary>An operation has returned. <paramref name="To"/> is a node, a key, or empty.</summary>
public sealed record Sent(Flow Flow, long Number, string To, double Began, Outcome Outcome, string Detail = "") : Entry;

/// <summary>A handler has returned. <paramref name="Sender"/> is a process.</summary>
public sealed record Handled(Flow Flow, string Sender, long Number, string Key, double Began) : Entry;

/// <summary>The handler of the recurring message has run. Successive occurrences have successive numbers. <paramref name="Late"/> is the seconds since it was due.</summary>
public sealed record Occurred(long Number, double Late = 0) : Entry
{
    public const int PeriodSeconds = 2;
}

/// <summary>A delayed or recurring message was stored in its channel before its time.</summary>
public sealed record PublishedEarly(double Seconds) : Entry;

/// <summary>The wait for the announcement of a subscription has ended.</summary>
/// <param name="Topic">The topic that it receives.</param>
/// <param name="Began">When the wait began.</param>
/// <param name="IsAnnounced">Whether all members confirmed.</param>
/// <param name="Members">The nodes that were members throughout.</param>
public sealed record Subscribed(string Topic, double Began, bool IsAnnounced, string[] Members) : Entry;

/// <summary>A subscription is about to end.</summary>
public sealed record Unsubscribed(string Topic) : Entry;

/// <summary>An emitted message has its receipt. <paramref name="Members"/> are the nodes that were members at the send, and that the receipt does not name as failed.</summary>
public sealed record Emitted(long Number, string Topic, double Began, string[] Members) : Entry
{
    /// <summary>The nodes that were members before or after the send, so all others were skipped; <see langword="null"/> if the message was refused.</summary>
    public string[]? Addressed { get; init; }
}

/// <summary>A subscription was told that it may have missed messages of a node.</summary>
public sealed record MissReported(string Sender) : Entry;

/// <summary>The process held the lease from <paramref name="Began"/> until the time of the entry.</summary>
public sealed record Held(string Lease, long Fence, double Began) : Entry;

/// <summary>A read of the agreed counter returned this count, which the write with this token had stored.</summary>
public sealed record CounterRead(long Count, string Token, double Began) : Entry;

/// <summary>An attempt to raise the agreed counter to this count, if its version is unchanged.</summary>
public sealed record CounterWritten(long Count, string Token, double Began, Outcome Outcome) : Entry;

public sealed record GrainCalled(string Key, string Activation) : Entry;

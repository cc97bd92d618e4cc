using System.Collections.Concurrent;
using System.Text.Json;
using Chirps.Node;
using Chirps.Payloads;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Reports values that are not sent whole, and messages that do not fit the type of their receiver. Thread-safe.</summary>
/// <param name="isStrict">Whether a message that does not fit is unreadable.</param>
/// <param name="metrics">Counts each such message.</param>
/// <param name="logger">Gets one warning for each type that is sent, and for each topic and type that is received.</param>
internal sealed partial class TypeWarnings(bool isStrict, MeshMetrics metrics, ILogger logger)
{
    /// <summary>Peers choose the topics that match a pattern. After this many warnings, further topics share one for each type.</summary>
    internal const int TopicsMax = 1024;

    private readonly ConcurrentDictionary<Omission, bool> _sent = new();
    private readonly ConcurrentDictionary<(string? Topic, Type Type), bool> _received = new();
    private int _receivedCount;

    public void ReportOmission(string topic, Omission omission)
    {
        if (!_sent.ContainsKey(omission) && _sent.TryAdd(omission, true))
        {
            LogOmitted(logger, omission.Type, topic, omission.Members);
        }
    }

    /// <exception cref="JsonException">Types are strict.</exception>
    public void ReportMismatch(string topic, Type type, Mismatch mismatch, JsonMeshSerializer serializer, ReadOnlySpan<byte> bytes)
    {
        metrics.MessageMismatched(mismatch.HasFlag(Mismatch.Missing) ? TypeMismatch.Missing : TypeMismatch.Dropped);
        if (isStrict || IsFirst(topic, type))
        {
            Report(topic, type, serializer.DescribeMismatch(bytes, type));
        }
    }

    /// <exception cref="JsonException">Types are strict.</exception>
    public void ReportNull(string topic, Type type)
    {
        metrics.MessageMismatched(TypeMismatch.Null);
        if (isStrict || IsFirst(topic, type))
        {
            Report(topic, type, "the message is null");
        }
    }

    private void Report(string topic, Type type, string differences)
    {
        if (isStrict)
        {
            throw new JsonException($"The message does not fit {type}, and Chirps:Mesh:StrictTypes is set: {differences}.");
        }

        LogMismatch(logger, topic, type, differences);
    }

    private bool IsFirst(string topic, Type type)
    {
        var remembered = Volatile.Read(ref _receivedCount) < TopicsMax ? topic : null;
        if (_received.ContainsKey((topic, type)) || !_received.TryAdd((remembered, type), true))
        {
            return false;
        }

        Interlocked.Increment(ref _receivedCount);
        return true;
    }

    [LoggerMessage(2710, LogLevel.Warning, "Values of {Type}, first on topic {Topic}, are sent without {Members}. " + Omission.Remedy)]
    private static partial void LogOmitted(ILogger logger, Type type, string topic, string members);

    [LoggerMessage(2711, LogLevel.Warning, "A message of topic {Topic} does not fit {Type}, and is delivered anyway: {Differences}. Further ones are only counted")]
    private static partial void LogMismatch(ILogger logger, string topic, Type type, string differences);
}

using System.Collections.Concurrent;
using Chirps.Channels.Backend;
using Chirps.Channels.DeadLetters;
using Chirps.Channels.Retries;
using Chirps.Channels.Steering;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>Logs the retries and invalid headers of a group, and stores its dead letters. Thread-safe.</summary>
internal sealed partial class FailureReports(ChannelBackend backend, string channel, string group, ILogger log)
{
    private readonly ConcurrentDictionary<string, bool> _invalidHeaders = new();

    public static Exception CauseOf(Exception failure) => failure is UnreadableMessageException ? failure.InnerException! : failure;

    public static string ReasonOf(Exception failure) => failure switch
    {
        UnreadableMessageException => DeadLetterHeaders.Unreadable,
        CrashedHandlerException => DeadLetterHeaders.Unanswered,
        _ => DeadLetterHeaders.Refused,
    };

    public void Retry(ConsumedMessage message, int attempts, TimeSpan pause, Exception failure)
        => LogRetry(log, channel, group, message.Partition, message.Offset, message.Header?.OrderingKey, attempts, pause, failure);

    /// <summary>Logs an invalid header of a message, unless that header was logged before.</summary>
    public void CheckHeaders(ConsumedMessage message)
    {
        if (message.InvalidHeader is { } header && _invalidHeaders.TryAdd(header, true))
        {
            LogInvalidHeader(log, group, channel, header, message.Partition, message.Offset);
        }
    }

    /// <summary>Stores a message as a dead letter.</summary>
    /// <returns><see langword="false"/> if that was abandoned first, or the node has stopped.</returns>
    public async Task<bool> GiveUpAsync(ConsumedMessage message, int attempts, Exception failure, Func<bool> isAbandoned, SteeringRecord? origin = null)
    {
        var cause = CauseOf(failure);
        var dead = new DeadLetterHeaders(ReasonOf(failure), channel, message.Partition, message.Offset, group)
        {
            Consumer = backend.Self.ToString(),
            Attempts = attempts,
        }.With(cause).InPass(message.StoredAt, origin);
        var header = CompleteHeaderOf(message);
        var outcome = DeadLetterWriter.WhyNone(channel) ?? (await backend.DeadLetterAsync(header, message.Payload, dead, log, isAbandoned).ConfigureAwait(false))?.ToString();
        if (outcome is not null)
        {
            LogGivenUp(log, channel, group, message.Partition, message.Offset, attempts, outcome, cause);
        }

        return outcome is not null;
    }

    /// <summary>Adds what a dead letter needs, and another program may have left out.</summary>
    private DurableHeader CompleteHeaderOf(ConsumedMessage message)
    {
        var header = message.Header ?? default;
        var storedId = DurableCodec.MessageIdOf(message.Id == 0 ? 1 : message.Id);
        return header with
        {
            MessageId = header.MessageId == Guid.Empty ? storedId : header.MessageId,
            Sender = header.Sender.IsDefault ? backend.Self : header.Sender,
            Topic = string.IsNullOrEmpty(header.Topic) ? channel : header.Topic,
        };
    }

    [LoggerMessage(3320, LogLevel.Warning, "Group {Group} of channel {Channel} ignores the invalid header {Header} of the message at partition {Partition}, "
        + "offset {Offset}. Further messages with this fault are not logged")]
    private static partial void LogInvalidHeader(ILogger logger, string group, string channel, string header, int partition, ulong offset);

    [LoggerMessage(3270, LogLevel.Warning, "A consumer of channel {Channel}, group {Group}, failed with the message at partition {Partition}, "
        + "offset {Offset}, key {Key}, attempt {Attempt}; it will be retried in {Pause}")]
    private static partial void LogRetry(ILogger logger, string channel, string group, int partition, ulong offset, string? key, int attempt, TimeSpan pause, Exception exception);

    [LoggerMessage(3271, LogLevel.Error, "A consumer of channel {Channel}, group {Group}, gave up the message at partition {Partition}, "
        + "offset {Offset}, after {Attempts} attempts. Dead letter: {Outcome}")]
    private static partial void LogGivenUp(ILogger logger, string channel, string group, int partition, ulong offset, int attempts, string outcome, Exception exception);
}

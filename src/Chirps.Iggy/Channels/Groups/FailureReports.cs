using Chirps.Channels.Backend;
using Chirps.Channels.DeadLetters;
using Chirps.Channels.Retries;
using Chirps.Channels.Steering;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>Logs the retries of a group, and stores its dead letters. Thread-safe.</summary>
internal sealed partial class FailureReports(ChannelBackend backend, string channel, string group, ILogger log)
{
    public static Exception CauseOf(Exception failure) => failure is UnreadableMessageException ? failure.InnerException! : failure;

    public static string ReasonOf(Exception failure) => failure switch
    {
        UnreadableMessageException => DeadLetterHeaders.Unreadable,
        CrashedHandlerException => DeadLetterHeaders.Unanswered,
        _ => DeadLetterHeaders.Refused,
    };

    public void Retry(ConsumedMessage message, int attempts, TimeSpan pause, Exception failure)
        => LogRetry(log, channel, group, message.Partition, message.Offset, message.Header?.OrderingKey, attempts, pause, failure);

    /// <summary>Stores a message as a dead letter.</summary>
    /// <returns><see langword="false"/> if that was abandoned first, or the node has stopped.</returns>
    public async Task<bool> GiveUpAsync(ConsumedMessage message, int attempts, Exception failure, Func<bool> isAbandoned, SteeringRecord? origin = null)
    {
        var cause = CauseOf(failure);
        var dead = new DeadLetterHeaders(ReasonOf(failure), channel, message.Partition, message.Offset, group)
        {
            Consumer = backend.Self.ToString(),
            Attempts = attempts,
        }.With(cause);
        var header = message.Header ?? new DurableHeader(DurableCodec.MessageIdOf(message.Id == 0 ? 1 : message.Id), backend.Self, channel, default);
        header = origin?.ForDeadLetter(header) ?? header;
        var outcome = DeadLetterWriter.WhyNone(channel) ?? (await backend.DeadLetterAsync(header, message.Payload, dead, log, isAbandoned).ConfigureAwait(false))?.ToString();
        if (outcome is not null)
        {
            LogGivenUp(log, channel, group, message.Partition, message.Offset, attempts, outcome, cause);
        }

        return outcome is not null;
    }

    [LoggerMessage(3270, LogLevel.Warning, "A consumer of channel {Channel}, group {Group}, failed with the message at partition {Partition}, "
        + "offset {Offset}, key {Key}, attempt {Attempt}; it will be retried in {Pause}")]
    private static partial void LogRetry(ILogger logger, string channel, string group, int partition, ulong offset, string? key, int attempt, TimeSpan pause, Exception exception);

    [LoggerMessage(3271, LogLevel.Error, "A consumer of channel {Channel}, group {Group}, gave up the message at partition {Partition}, "
        + "offset {Offset}, after {Attempts} attempts. Dead letter: {Outcome}")]
    private static partial void LogGivenUp(ILogger logger, string channel, string group, int partition, ulong offset, int attempts, string outcome, Exception exception);
}

using Chirps.Channels.Backend;
using Chirps.Channels.DeadLetters;
using Chirps.Channels.Groups;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Handles failed messages: logs and counts them, calls <see cref="SubscribeOptions.OnError"/>, and moves Durable ones to the dead-letter channel.</summary>
internal sealed partial class HandlerFailures(MeshNode node, Func<ChannelBackend?> backend, ILogger logger)
{
    private readonly MeshMetrics _metrics = node.Counters;

    /// <summary>Logs and counts a failure before a retry.</summary>
    public void Retry(InboundMessage message, Exception exception, HandlerFailure failure, int attempt)
    {
        _metrics.HandlerFailed(failure);
        LogRetry(logger, message.Topic, message.From.ToString(), attempt, exception);
    }

    public ILogger Log => logger;

    /// <summary>The clock of retries.</summary>
    public TimeProvider Time => backend()?.Reading.Time ?? TimeProvider.System;

    /// <summary>Handles a message that is not retried again.</summary>
    /// <returns>Whether it is processed. A Durable one is not if its subscription ended before the dead letter was stored.</returns>
    public async ValueTask<bool> GiveUpAsync(InboundMessage message, Exception exception, HandlerFailure failure, Action<MeshMessage, Exception>? onError, Func<bool> hasEnded, int attempts = 1)
    {
        if (message.Profile == Profile.Durable && !await StoreDeadLetterAsync(message, exception, failure, attempts, hasEnded).ConfigureAwait(false))
        {
            return false;
        }

        _metrics.Losses.Count(LossCause.GivenUp, message.Profile == Profile.Control ? 1 : 0);
        Report(message, message.Topic, message.Payload, exception, failure, onError);
        return true;
    }

    /// <summary>Logs, counts and reports a failed message or request.</summary>
    public void Report(InboundMessage message, string topic, ReadOnlyMemory<byte> payload, Exception exception, HandlerFailure failure, Action<MeshMessage, Exception>? onError)
    {
        _metrics.HandlerFailed(failure);
        if (failure == HandlerFailure.Unreadable)
        {
            LogUnreadable(logger, topic, message.From.ToString(), exception);
        }
        else
        {
            LogFailed(logger, topic, message.From.ToString(), exception);
        }

        try
        {
            onError?.Invoke(new MeshMessage(message.From.ToNodeId(), topic, message.Profile.ToContract(), message.MessageId, payload.ToArray())
            {
                IsBroadcast = message.IsBroadcast,
                Headers = message.Headers.ToHeaders(),
            }, exception);
        }
        catch (Exception error)
        {
            LogFailed(logger, topic, message.From.ToString(), error);
        }
    }

    /// <summary>Calls <see cref="SubscribeOptions.OnMissed"/>, and logs its exception.</summary>
    public void ReportMissed(Action<NodeId> onMissed, string topic, MemberId sender)
    {
        try
        {
            onMissed(sender.ToNodeId());
        }
        catch (Exception error)
        {
            LogOnMissedFailed(logger, topic, sender.ToString(), error);
        }
    }

    /// <summary>Logs a request that has waited a long time for its handler.</summary>
    public void Queued(string topic, long milliseconds, int concurrency) => LogQueued(logger, topic, milliseconds, concurrency);

    /// <summary>Reports accepted messages that the stop of the host has canceled.</summary>
    public void Abandoned(string topic, long count)
    {
        _metrics.Losses.Count(LossCause.Stopped, count);
        LogAbandoned(logger, count, topic);
    }

    private async ValueTask<bool> StoreDeadLetterAsync(InboundMessage message, Exception exception, HandlerFailure failure, int attempts, Func<bool> hasEnded)
    {
        if (DeadLetterWriter.WhyNone(message.Topic) is not null || backend() is not { } durable)
        {
            _metrics.Losses.Count(LossCause.GivenUp, 1);
            return true;
        }

        // The message has no position in a channel, so a resend goes to the node whose handler failed.
        var self = node.Membership.Self.Id.ToString();
        var reason = failure == HandlerFailure.Unreadable ? DeadLetterHeaders.Unreadable : FailureReports.ReasonOf(exception);
        var dead = new DeadLetterHeaders(reason, message.Topic, DeadLetterHeaders.NoPartition, 0, self)
        {
            Consumer = self,
            Attempts = attempts,
        }.With(exception);
        var header = new DurableHeader(message.MessageId, message.From, message.Topic, default) { Headers = message.Headers, ResentId = message.ResentId };
        if (await durable.DeadLetterAsync(header, message.Payload, dead, logger, hasEnded).ConfigureAwait(false) is not { } outcome)
        {
            return false;
        }

        LogDeadLettered(logger, message.Topic, message.MessageId, message.Topic + DeadLetters.Suffix, outcome);
        return true;
    }

    [LoggerMessage(2700, LogLevel.Error, "The handler of topic {Topic} failed with a message from {Sender}")]
    private static partial void LogFailed(ILogger logger, string topic, string sender, Exception exception);

    [LoggerMessage(2701, LogLevel.Warning, "The handler of topic {Topic} failed with a Durable message from {Sender}, attempt {Attempt}; it will be retried")]
    private static partial void LogRetry(ILogger logger, string topic, string sender, int attempt, Exception exception);

    [LoggerMessage(2702, LogLevel.Error, "A message of topic {Topic} from {Sender} cannot be deserialized as the type that its subscriber expects")]
    private static partial void LogUnreadable(ILogger logger, string topic, string sender, Exception exception);

    [LoggerMessage(2704, LogLevel.Warning,
        "A request of topic {Topic} waited {Milliseconds} ms for its handler, which answers {Concurrency} at a time. To allow more, set SubscribeOptions.Concurrency")]
    private static partial void LogQueued(ILogger logger, string topic, long milliseconds, int concurrency);

    [LoggerMessage(2733, LogLevel.Warning, "The host stops before its subscriber has handled {Count} messages of topic {Topic}. They are lost unless they are Durable")]
    private static partial void LogAbandoned(ILogger logger, long count, string topic);

    [LoggerMessage(2707, LogLevel.Error, "OnMissed of a subscription to {Topic} failed with the report of {Sender}")]
    private static partial void LogOnMissedFailed(ILogger logger, string topic, string sender, Exception exception);

    [LoggerMessage(2703, LogLevel.Error, "Gave up the Durable message {MessageId} of topic {Topic}, and moved it to the dead-letter channel {Channel}: {Outcome}", EventName = "LogBuried")]
    private static partial void LogDeadLettered(ILogger logger, string topic, Guid messageId, string channel, Outcome outcome);
}

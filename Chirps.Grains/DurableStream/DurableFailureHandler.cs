using Chirps.Channels.DeadLetters;
using Chirps.Channels.Publishing;
using Chirps.Channels.Retries;
using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Copies a message that could not be delivered to one subscription into the dead letters, and lets the subscription continue. Other subscriptions get the message.</summary>
internal sealed partial class DurableFailureHandler(
    Func<DurableCache?> cache, SilentClients silentClients, HandlerLifeCycle? lifeCycle, DurableStreamOptions options, DurableStreamMetrics metrics, ILogger log) : IStreamFailureHandler
{
    /// <summary>Orleans repeats a message at once after it has given up, which would keep a core busy for all of a stop.</summary>
    private static readonly TimeSpan _pauseInStop = TimeSpan.FromMilliseconds(200);

    public bool ShouldFaultSubsriptionOnError => false;

    public async Task OnDeliveryFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken)
    {
        if (sequenceToken is not DurableToken token || cache() is not { } present)
        {
            // A gap: no message is given up.
            return;
        }

        if (present.TakeFailed(token) is not { } call)
        {
            // The subscription has ended during the attempts. Its progress stays before the message.
            return;
        }

        if (!call.IsWithdrawn && Verdict.Last(lifeCycle?.AreServicesEnding() == true).Kind == VerdictKind.Leave)
        {
            call.IsRepeated = true;
            await Task.Delay(_pauseInStop);
            return;
        }

        if (call.IsWithdrawn || await silentClients.ExplainsAsync(call, subscriptionId))
        {
            call.IsRepeated = true;
            return;
        }

        var channel = streamIdentity.GetKeyAsString()!;
        var reason = call.Reason;
        if (DeadLetterWriter.WhyNone(channel) is not null)
        {
            metrics.DeadLetterLost(reason);
            present.Reading.Losses?.Report(LossCause.GivenUp, channel);
            return;
        }

        var dead = new DeadLetterHeaders(DurableStreamMetrics.NameOf(reason), channel, token.EventIndex, token.Offset, subscriptionId.Guid.ToString())
        {
            Reader = call.Cursor?.Subscriber is { } subscriber ? ResendTarget.Of(token.Reader, subscriber) : null,
        };
        var exists = true;
        call.IsRepeated = !await DeadLetterWriter.WriteAsync(dead, TryStoreAsync, () => call.IsWithdrawn, present.Reading.Health, log);
        if (call.IsRepeated)
        {
            return;
        }

        if (exists)
        {
            metrics.DeadLetterStored(reason);
            LogDead(log, channel, token.EventIndex, token.Offset, reason);
        }
        else
        {
            metrics.DeadLetterLost(reason);
            present.Reading.Losses?.Count(LossCause.GivenUp, 1);
            LogLost(log, channel, token.EventIndex, token.Offset, reason);
        }

        async Task<string?> TryStoreAsync()
        {
            var copy = await CopyAsync(options.Source.Required(), dead, call.Item);
            exists = copy is not null;
            return copy is { } message ? await TryWriteAsync(channel + ChirpsStreams.DeadLetterSuffix, message) : null;
        }
    }

    public Task OnSubscriptionFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) => Task.CompletedTask;

    /// <returns>Why the message was not stored.</returns>
    private async Task<string?> TryWriteAsync(string channel, IggyMessage message)
    {
        _ = await options.Source.PartitionsAsync(channel, CancellationToken.None);
        var result = await new ChannelWriter(options.Source).WriteAsync(channel, 0, new[] { message });
        return result.Error?.Message;
    }

    /// <summary>Reads the message again, because its dead letter keeps all headers, also those of other programs.</summary>
    /// <returns>The dead letter; <see langword="null"/> if the message no longer exists.</returns>
    private static async Task<IggyMessage?> CopyAsync(IChannelStore store, DeadLetterHeaders headers, ChannelItem item)
    {
        try
        {
            using var polled = await store.FindAsync(headers.Channel, (uint)headers.Partition, Seek.Offset(headers.Offset), 1, CancellationToken.None);
            if (!polled.TryGetFirst(out var message) || message.Offset != headers.Offset || IggyTime.ToInstant(message.BrokerMicroseconds) != item.StoredAt)
            {
                return null;
            }

            return headers.InPass(item.StoredAt, item.Share?.Origin).ToIggy(message);
        }
        catch (StoreException exception) when (exception.IsMissing || exception.Fault == StoreFault.Damaged)
        {
            // The channel was deleted, or the message is damaged.
            return null;
        }
    }

    [LoggerMessage(4100, LogLevel.Error, "A message of channel {Channel}, partition {Partition}, offset {Offset}, could not be delivered ({Reason}) and was put into the dead letters")]
    private static partial void LogDead(ILogger logger, string channel, int partition, ulong offset, DeadLetterReason reason);

    [LoggerMessage(
        4101,
        LogLevel.Error,
        "A message of channel {Channel}, partition {Partition}, offset {Offset}, could not be delivered ({Reason}) or put into the dead letters, because it was removed from its channel")]
    private static partial void LogLost(ILogger logger, string channel, int partition, ulong offset, DeadLetterReason reason);
}

using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Copies a message that could not be delivered to one subscription into the dead letters, and lets the subscription continue. Other subscriptions get the message.</summary>
internal sealed partial class DurableFailureHandler(Func<DurableCache?> cache, SilentClients silentClients, DurableStreamOptions options, DurableStreamMetrics metrics, ILogger log) : IStreamFailureHandler
{
    private static readonly IggyConsumer _reader = IggyConsumer.Of("chirps.dead-letters");

    public bool ShouldFaultSubsriptionOnError => false;

    public async Task OnDeliveryFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken)
    {
        if (sequenceToken is not DurableToken token || cache() is not { IsStopped: false } present)
        {
            // A gap, or a silo that stops: no message is given up.
            return;
        }

        if (present.TakeFailed(token) is not { } call)
        {
            // The subscription has ended during the attempts. Its progress stays before the message.
            return;
        }

        if (await silentClients.ExplainsAsync(call, subscriptionId))
        {
            call.IsRepeated = true;
            return;
        }

        var channel = streamIdentity.GetKeyAsString()!;
        var reason = call.Reason;
        if (channel.EndsWith(ChirpsStreams.DeadLetterSuffix, StringComparison.Ordinal))
        {
            // It is a dead letter already.
            metrics.DeadLetterLost(reason);
            return;
        }

        try
        {
            await MoveAsync(new DeadLetterHeaders(DurableStreamMetrics.NameOf(reason), channel, token.EventIndex, token.Offset, subscriptionId.Guid.ToString()));
            metrics.DeadLetterStored(reason);
            LogDead(log, channel, token.EventIndex, token.Offset, reason);
        }
        catch (Exception exception) when (exception is IggyException or ObjectDisposedException or ArgumentException)
        {
            metrics.DeadLetterLost(reason);
            LogLost(log, exception, channel, token.EventIndex, token.Offset, reason);
        }
    }

    public Task OnSubscriptionFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) => Task.CompletedTask;

    private async Task MoveAsync(DeadLetterHeaders headers)
    {
        var server = options.Server;
        var dead = headers.Channel + ChirpsStreams.DeadLetterSuffix;
        _ = await server.PartitionsAsync(dead);
        var client = server.Client ?? throw new ObjectDisposedException(nameof(IggyClient));
        using var polled = await client.PollAsync(_reader, server.Stream, headers.Channel, (uint)headers.Partition, PollingStrategy.FromOffset(headers.Offset), 1);
        if (Copy(polled, headers) is { } message)
        {
            _ = await client.SendAsync(server.Stream, dead, Partitioning.To(0), message);
        }
    }

    private static Iggy.Protocol.Messages.IggyMessage? Copy(PolledMessages polled, DeadLetterHeaders headers)
    {
        foreach (var message in polled)
        {
            if (message.Offset == headers.Offset)
            {
                return headers.ToIggy(message);
            }
        }

        return null;
    }

    [LoggerMessage(4100, LogLevel.Error, "A message of channel {Channel}, partition {Partition}, offset {Offset}, could not be delivered ({Reason}) and was put into the dead letters")]
    private static partial void LogDead(ILogger logger, string channel, int partition, ulong offset, DeadLetterReason reason);

    [LoggerMessage(4101, LogLevel.Error, "A message of channel {Channel}, partition {Partition}, offset {Offset}, could not be delivered ({Reason}) or put into the dead letters; it stays in its channel")]
    private static partial void LogLost(ILogger logger, Exception exception, string channel, int partition, ulong offset, DeadLetterReason reason);
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Grains.MeshStream;

/// <summary>Logs and counts events that were given up for a subscription. Its next event follows; other subscriptions are not affected.</summary>
internal sealed partial class MeshFailureHandler(IServiceProvider services, ILogger<MeshFailureHandler> log) : IStreamFailureHandler
{
    /// <summary>How long to wait for Orleans to name the subscriber, whose next event waits meanwhile.</summary>
    private static readonly TimeSpan _lookupTimeout = TimeSpan.FromSeconds(2);

    public bool ShouldFaultSubsriptionOnError => false;

    public async Task OnDeliveryFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken)
    {
        if (services.GetRequiredService<StreamStop>().HasStopped)
        {
            // The stop of the silo has ended the call, not the handler. The messages that were left are already logged.
            return;
        }

        var missed = sequenceToken is null ? null : services.GetRequiredService<MeshStreamAdapter>().Find(streamIdentity, sequenceToken);
        services.GetRequiredService<MeshStreamMetrics>().Refused();
        LogRefused(
            log,
            await NameAsync(subscriptionId.Guid, streamIdentity),
            missed is MeshMessage message ? $"{message.MessageId} from {message.From}" : $"{missed ?? sequenceToken}",
            streamIdentity);
    }

    public Task OnSubscriptionFailure(GuidId subscriptionId, string streamProviderName, StreamId streamIdentity, StreamSequenceToken? sequenceToken) => Task.CompletedTask;

    /// <summary>Returns the grain or client that subscribes, or the subscription's id when that is unknown.</summary>
    private async Task<string> NameAsync(Guid subscription, StreamId stream)
    {
        try
        {
            var manager = services.GetRequiredService<IStreamSubscriptionManagerAdmin>().GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);
            var all = await manager.GetSubscriptions(ChirpsStreams.Provider, stream).WaitAsync(_lookupTimeout);
            return all.FirstOrDefault(one => one.SubscriptionId == subscription) is { } found ? $"{found.GrainId}" : $"{subscription}";
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return $"{subscription}";
        }
    }

    [LoggerMessage(4011, LogLevel.Error, "Subscriber {Subscriber} does not get message {Message} of stream {Stream}: its handler failed each time")]
    private static partial void LogRefused(ILogger logger, string subscriber, string message, StreamId stream);
}

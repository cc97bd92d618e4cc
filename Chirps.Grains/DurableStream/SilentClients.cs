using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.Streams.PubSub;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Recognizes deliveries that failed because an Orleans client did not answer. Orleans ends the subscriptions of a crashed client only after one to two minutes, which is longer than
/// <see cref="DurableStreamOptions.DeliveryTimeMax"/>. Giving up such a message would move the reader's progress past it.
/// </summary>
internal sealed class SilentClients(IServiceProvider services, string provider)
{
    /// <summary>Returns whether the last attempt of a call timed out on the way to a client in another process.</summary>
    public async Task<bool> ExplainsAsync(DurableCall call, GuidId subscription)
    {
        // Orleans does not pass the exception to a provider, so the duration identifies a timeout.
        var timeout = services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout;
        if (call.Reason != DeadLetterReason.Failed || call.FailedAfter < timeout * 0.9)
        {
            return false;
        }

        if (!services.GetRequiredKeyedService<IStreamProvider>(provider).TryGetStreamSubscriptionManager(out var manager))
        {
            return false;
        }

        try
        {
            var subscriptions = await manager.GetSubscriptions(provider, call.StreamId);
            return subscriptions.Any(one => one.SubscriptionId == subscription.Guid && one.GrainId.IsClient());
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            // The subscriber is unknown, and another attempt loses nothing.
            return true;
        }
    }
}

using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Connects <see cref="Leads"/> to the calls of the pulling agents. Orleans tells a provider neither of a subscription nor whose cursor it requests. Thread-safe.</summary>
internal sealed class LeadFilter(IServiceProvider services, SubscriptionReaders readers) : IOutgoingGrainCallFilter
{
    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    private DurableAdapter Adapter => field ??= (DurableAdapter)services.GetRequiredKeyedService<IQueueAdapterFactory>(ChirpsStreams.DurableProvider);

    /// <summary>Handles a call to an agent. The application's <c>SubscribeAsync</c> or <c>UnsubscribeAsync</c> still waits for it.</summary>
    public async Task CallAgentAsync(IIncomingGrainCallContext context)
    {
        var (stream, subscription) = (context.Argument<QualifiedStreamId>().StreamId, context.Argument<GuidId>()!.Guid);
        if (context.MethodName == "AddSubscriber")
        {
            Adapter.CacheOf(stream)?.Subscribed(stream, subscription, SubscriptionStart.TakeLead(), SubscriptionStart.TakeToken(), SubscriptionStart.TakeEnd(subscription));
            await context.Invoke();
        }
        else
        {
            // The agent closes the cursor first, which would otherwise hold its place.
            await context.Invoke();
            Adapter.CacheOf(stream)?.Attach(stream, subscription, null);
        }
    }

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (DurableCall.Of(context) is { Cursor: { Subscriber: null } cursor } call)
        {
            cursor.Identify(SubscriberOf(context));
            if (cursor.IsForOther(call.Item))
            {
                context.Result = null;
                return Task.CompletedTask;
            }
        }

        return context.MethodName == "GetSequenceToken" && LateClients.IsAgent(context.SourceId) && Orleans.MissingForDurable is null ? AskAsync(context) : context.Invoke();
    }

    private static DurableSubscriber SubscriberOf(IOutgoingGrainCallContext context) => new(context.Argument<GuidId>()!.Guid, context.TargetId);

    private DurableToken? StartOf(Guid subscription, bool hasAnswered)
        => readers.TokenOf(subscription) ?? Adapter.Caches.Select(cache => cache.TokenOf(subscription, hasAnswered)).FirstOrDefault(static token => token is not null);

    /// <summary>A subscriber without a position accepts deliveries from any. One with another position answers the first delivery with that.</summary>
    private async Task AskAsync(IOutgoingGrainCallContext context)
    {
        var (subscriber, isClient) = (SubscriberOf(context), context.TargetId.IsClient()); // the call clears its arguments
        try
        {
            await context.Invoke();
        }
        catch (Exception) when (!isClient && StartOf(subscriber.Subscription, hasAnswered: false) is { } known)
        {
            // The grain may fail to activate for a while. Orleans would soon give up, and start it at the position of the other subscribers. Of a client, it must learn that it is gone.
            context.Result = Orleans.HandshakeAt.Call(known);
        }

        if (context.Result is null && StartOf(subscriber.Subscription, hasAnswered: true) is { } start)
        {
            context.Result = Orleans.HandshakeAt.Call(start);
        }

        if (context.Result is { } handshake && Orleans.TokenOf.Call(handshake) is DurableToken position)
        {
            Orleans.SetToken.Call(handshake, position.For(subscriber));
        }
    }
}

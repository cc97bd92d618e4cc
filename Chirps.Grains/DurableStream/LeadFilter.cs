using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Connects <see cref="Leads"/> to the calls of the pulling agents. Orleans tells a provider neither of a subscription nor whose cursor it requests. Thread-safe.</summary>
internal sealed class LeadFilter(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    private DurableAdapter Adapter => field ??= (DurableAdapter)services.GetRequiredKeyedService<IQueueAdapterFactory>(ChirpsStreams.DurableProvider);

    /// <summary>Handles a call to an agent. The application's <c>SubscribeAsync</c> or <c>UnsubscribeAsync</c> still waits for it.</summary>
    public Task CallAgentAsync(IIncomingGrainCallContext context)
    {
        var (stream, subscription) = (context.Argument<QualifiedStreamId>().StreamId, context.Argument<GuidId>()!.Guid);
        if (context.MethodName == "AddSubscriber")
        {
            Adapter.CacheOf(stream)?.Subscribed(stream, subscription, TokenlessStart.TakeLead());
        }
        else
        {
            Adapter.CacheOf(stream)?.Attach(stream, subscription, null);
        }

        return context.Invoke();
    }

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (DurableCall.Of(context) is { Cursor: { Subscription: null } cursor })
        {
            cursor.Identify(context.Argument<GuidId>()!.Guid);
        }

        return context.MethodName == "GetSequenceToken" && LateClients.IsAgent(context.SourceId) && Orleans.MissingForDurable is null ? AskAsync(context) : context.Invoke();
    }

    /// <summary>A subscriber without a position accepts deliveries from any.</summary>
    private async Task AskAsync(IOutgoingGrainCallContext context)
    {
        var subscription = context.Argument<GuidId>()!.Guid;
        await context.Invoke();
        if (context.Result is null && Adapter.Caches.Select(cache => cache.TokenOf(subscription)).FirstOrDefault(static token => token is not null) is { } start)
        {
            context.Result = Orleans.HandshakeAt.Call(start);
        }

        if (context.Result is { } handshake && Orleans.TokenOf.Call(handshake) is DurableToken position)
        {
            Orleans.SetToken.Call(handshake, position.For(subscription));
        }
    }
}

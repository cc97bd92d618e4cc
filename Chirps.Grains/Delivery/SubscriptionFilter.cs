using Chirps.Grains.EventStream;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Delivery;

/// <summary>Takes part in the calls with which Orleans begins, resumes and ends subscriptions. It has no other way to tell a provider of them.</summary>
internal sealed class SubscriptionFilter(IServiceProvider services) : IIncomingGrainCallFilter
{
    // The positions among the arguments of these calls.
    private const int SubscriptionArgument = 0;
    private const int StreamArgument = 1;
    private const int HandshakeArgument = 3;

    public Task Invoke(IIncomingGrainCallContext context) => (context.InterfaceName, context.MethodName) switch
    {
        (OrleansStreams.RendezvousInterface, "RegisterConsumer") => ChangeAsync(context, isNew: true),
        (OrleansStreams.RendezvousInterface, "UnregisterConsumer") => ChangeAsync(context, isNew: false),
        (OrleansStreams.ConsumerInterface, "GetSequenceToken" or "DeliverBatch") => ResumeAsync(context),
        _ => context.Invoke(),
    };

    private async Task ChangeAsync(IIncomingGrainCallContext context, bool isNew)
    {
        var stream = (QualifiedStreamId)context.Request.GetArgument(StreamArgument)!;
        if (isNew && stream.ProviderName == ChirpsStreams.DurableProvider && stream.StreamId.GetNamespace() != ChirpsStreams.DurableNamespace)
        {
            throw new ArgumentException($"Stream {stream.StreamId} would get no events. {DurableStream.DurableEvents.Advice}");
        }

        if (services.GetKeyedService<EventChannel>(stream.ProviderName) is { } channel)
        {
            // First, so that a failure changes nothing. The reader of the notice asks this grain, which answers only after this call.
            await channel.Adapter.AnnounceAsync(stream.StreamId, SubscriptionOf(context), SubscriptionStart.Take());
        }

        await context.Invoke();
    }

    /// <summary>Makes an implicit subscription of <c>chirps-durable</c> continue after the message of its token. The provider's cursors do not know their subscriptions.</summary>
    private async Task ResumeAsync(IIncomingGrainCallContext context)
    {
        await context.Invoke();
        if (context.Result is not { } handshake)
        {
            return;
        }

        var orleans = services.GetRequiredService<OrleansStreams>();
        if (orleans.TokenOf(handshake) is not DurableToken { Kind: DurableTokenKind.Delivered } token || !orleans.IsImplicit(SubscriptionOf(context)))
        {
            return;
        }

        // The reading silo gets the position behind the message. When it delivers from there, the subscriber gets the handshake that it expects.
        OrleansStreams.SetToken(handshake, token.Behind());
        if (context.Request.GetArgumentCount() > HandshakeArgument && handshake.Equals(context.Request.GetArgument(HandshakeArgument)))
        {
            OrleansStreams.SetToken(handshake, token);
            context.Request.SetArgument(HandshakeArgument, handshake);
            await context.Invoke();
        }
    }

    private static Guid SubscriptionOf(IIncomingGrainCallContext context) => ((GuidId)context.Request.GetArgument(SubscriptionArgument)!).Guid;
}

using Chirps.Grains.EventStream;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace Chirps.Grains.Delivery;

/// <summary>Takes part in the calls with which Orleans begins, resumes and ends subscriptions. It has no other way to tell a provider of them.</summary>
internal sealed partial class SubscriptionFilter(IServiceProvider services) : IIncomingGrainCallFilter
{
    /// <summary>The position among the arguments of a delivery.</summary>
    private const int HandshakeArgument = 3;

    /// <summary>Every silo with a node has <c>chirps-durable</c>, used or not, so that provider must not fail the start.</summary>
    public static void CheckOrleans(IServiceProvider services)
    {
        if (DurableProblem(services) is { } problem)
        {
            LogUnsupported(services.GetRequiredService<ILogger<SubscriptionFilter>>(), problem.Message);
        }
    }

    public Task Invoke(IIncomingGrainCallContext context) => (context.InterfaceName, context.MethodName) switch
    {
        (OrleansTypes.Rendezvous, _) => CallRendezvousAsync(context, context.Argument<QualifiedStreamId>()),
        (OrleansTypes.Producer, "AddSubscriber" or "RemoveSubscriber") when context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.DurableProvider
            => services.GetRequiredService<DurableStream.LeadFilter>().CallAgentAsync(context),
        (OrleansTypes.Consumer, "DeliverBatch") when context.Argument<IBatchContainer>() is EventBatch or IBatchContainerBatch { BatchContainers: [EventBatch, ..] } => CountAsync(context),
        (OrleansTypes.Consumer, "GetSequenceToken" or "DeliverBatch") => ResumeAsync(context),
        _ => context.Invoke(),
    };

    private static NotSupportedException? DurableProblem(IServiceProvider services)
        => services.GetRequiredService<OrleansStreams>().MissingForDurable is { } member ? OrleansTypes.Unsupported($"Stream provider '{ChirpsStreams.DurableProvider}'", member) : null;

    private Task CallRendezvousAsync(IIncomingGrainCallContext context, QualifiedStreamId stream)
    {
        if (context.MethodName == RendezvousCalls.Register && stream.ProviderName == ChirpsStreams.DurableProvider)
        {
            Exception? refusal = stream.StreamId.GetNamespace() == ChirpsStreams.DurableNamespace
                ? DurableProblem(services)
                : new ArgumentException($"Stream {stream.StreamId} would get no events. {DurableStream.DurableEvents.Advice}");
            return refusal switch
            {
                null when context.Argument<GrainId>().IsClient() => services.GetRequiredService<DurableStream.SubscriptionStart>().RegisterClientAsync(context),
                null => context.Invoke(),
                _ => Task.FromException(refusal),
            };
        }

        if (context.MethodName == RendezvousCalls.Register && stream.ProviderName == ChirpsStreams.Provider && RequestContext.Remove(DurableStream.ClientSubscriptions.RenewedKey))
        {
            return RenewAsync(context);
        }

        return stream.ProviderName is { } name && services.GetKeyedService<EventChannel>(name) is { } channel ? channel.Calls.InvokeAsync(context, stream) : context.Invoke();
    }

    /// <summary>Makes a pause wait for the handler. Its caller cannot, once the call has timed out.</summary>
    private async Task CountAsync(IIncomingGrainCallContext context)
    {
        using var running = services.GetKeyedService<EventChannel>(context.Argument<QualifiedStreamId>().ProviderName)?.OpenCalls.Begin();
        await context.Invoke();
    }

    /// <summary>Tells a client of its gap only when it is subscribed again. So what it reads in <c>OnErrorAsync</c> is followed by all later events.</summary>
    private async Task RenewAsync(IIncomingGrainCallContext context)
    {
        await context.Invoke();
        var (subscription, orleans) = (context.Subscription(), services.GetRequiredService<OrleansStreams>());
        if (orleans.Report.Missing is null)
        {
            var missed = DurableStream.ClientSubscriptions.Missed(subscription.Stream);
            orleans.Report.Call(orleans.ConsumerOf(subscription.Consumer), subscription.SubscriptionId, missed).Ignore();
        }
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
        if (orleans.MissingForDurable is not null
            || orleans.TokenOf.Call(handshake) is not DurableToken { Kind: DurableTokenKind.Delivered } token || !orleans.IsImplicit.Call(context.Argument<GuidId>()!.Guid))
        {
            return;
        }

        // The reading silo gets the position behind the message. When it delivers from there, the subscriber gets the handshake that it expects.
        orleans.SetToken.Call(handshake, token.Behind());
        if (context.Request.GetArgumentCount() > HandshakeArgument && handshake.Equals(context.Request.GetArgument(HandshakeArgument)))
        {
            orleans.SetToken.Call(handshake, token);
            context.Request.SetArgument(HandshakeArgument, handshake);
            await context.Invoke();
        }
    }

    [LoggerMessage(4114, LogLevel.Error, "{Problem} That provider refuses new subscriptions. Other providers are not affected")]
    private static partial void LogUnsupported(ILogger logger, string problem);
}

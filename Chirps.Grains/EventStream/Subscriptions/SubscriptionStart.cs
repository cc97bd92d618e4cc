using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;

namespace Chirps.Grains.EventStream;

/// <summary>
/// Adds a grain's token to the call that registers its subscription, so that it is stored in the notice. Orleans keeps it only in the activation, which may end before the rewind does.
/// </summary>
internal sealed class SubscriptionStart(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private const string Key = "chirps.start";

    /// <summary>Returns the token of the current call, if it has one, and removes it from the context of further calls.</summary>
    public static EventSequenceToken? Take()
    {
        var token = RequestContext.Get(Key) as EventSequenceToken;
        _ = RequestContext.Remove(Key);
        return token;
    }

    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        if (context is { MethodName: RendezvousCalls.Register, SourceContext: { } grain }
            && grain.GrainId == context.Argument<GrainId>()
            && services.GetKeyedService<EventChannel>(context.Argument<QualifiedStreamId>().ProviderName) is not null)
        {
            var token = await services.GetRequiredService<OrleansStreams>().StartOfAsync(grain, context.Argument<GuidId>()!);
            if (token is not null)
            {
                RequestContext.Set(Key, new EventSequenceToken(token.SequenceNumber, token.EventIndex));
            }
        }

        await context.Invoke();
    }
}

using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Delivery;

/// <summary>Keeps Orleans from taking a subscribed grain for a dead client. The exception of a failed activation passes no filter on the grain's side.</summary>
internal sealed class GrainFailureFilter : IOutgoingGrainCallFilter
{
    /// <summary>Filters only the calls to subscribers, so that other calls stay as fast as they are.</summary>
    public static void AddTo(IServiceCollection services)
        => FilteredReferences.AddTo(services, OrleansStreams.Consumer, static provider => [new GrainFailureFilter(), .. provider.GetServices<IOutgoingGrainCallFilter>()]);

    public Task Invoke(IOutgoingGrainCallContext context) => context.TargetId.IsClient() ? context.Invoke() : DurableDeliveryFilter.InvokeLiveSubscriberAsync(context);
}

using Chirps.Grains.DurableStream;

namespace Chirps.Grains.Delivery;

/// <summary>Keeps Orleans from taking a subscribed grain for a dead client. The exception of a failed activation passes no filter on the grain's side.</summary>
internal sealed class GrainFailureFilter : IOutgoingGrainCallFilter
{
    public Task Invoke(IOutgoingGrainCallContext context) => context.TargetId.IsClient() ? context.Invoke() : DurableDeliveryFilter.InvokeLiveSubscriberAsync(context);
}

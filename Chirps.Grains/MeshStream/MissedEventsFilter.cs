using Chirps.Grains.DurableStream;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>Tells a subscriber how many events it has missed, before it gets the next one. A cursor cannot do that, because Orleans does not tell it its subscriber.</summary>
internal sealed class MissedEventsFilter(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        if (DurableDeliveryFilter.BatchOf(context) is not MeshStreamCall { Cursor: { } cursor } call)
        {
            return context.Invoke();
        }

        cursor.IsClient = context.TargetId.IsExternalClient();
        return cursor.Missed > 0 && Orleans.Report.Missing is null ? ReportAndDeliverAsync(context, cursor, call.StreamId) : context.Invoke();
    }

    private async Task ReportAndDeliverAsync(IOutgoingGrainCallContext context, StreamCursor cursor, StreamId stream)
    {
        var missed = cursor.Missed;
        var error = new StreamEventDeliveryFailureException($"This subscription has missed {missed} events of stream {stream}, because it was too slow.");
        try
        {
            await Orleans.Report.Call(Orleans.ConsumerOf(context.TargetId), context.Argument<GuidId>()!, error);
        }
        catch (Exception exception) when (exception is not (TimeoutException or OrleansMessageRejectionException))
        {
            // OnErrorAsync has thrown. If the call did not arrive instead, the next attempt repeats it.
        }

        cursor.AddMissed(-missed);
        await context.Invoke();
    }
}

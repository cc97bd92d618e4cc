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
        cursor.AddMissed(-missed);
        var error = new StreamEventDeliveryFailureException($"This subscription has missed {missed} events of stream {stream}, because it was too slow.");

        // Only once: an OnErrorAsync that keeps failing must not keep the events from the subscriber.
        var report = Orleans.Report.Call(Orleans.ConsumerOf(context.TargetId), context.Argument<GuidId>()!, error);
        await report.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await context.Invoke();
    }
}

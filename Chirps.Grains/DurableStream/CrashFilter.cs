using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Consumers;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Counts the silos that end while they handle a message, except those that its group counts. Only a call filter knows the subscriber of a delivery, and why it has failed. Thread-safe.
/// </summary>
internal sealed class CrashFilter(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private IClusterMembershipService Silos => field ??= services.GetRequiredService<IClusterMembershipService>();

    public Task Invoke(IOutgoingGrainCallContext context) => DurableCall.Of(context) is { } call && !context.TargetId.IsExternalClient() ? DeliverAsync(context, call) : context.Invoke();

    /// <summary>Returns what identifies a subscriber in the next process too. The client inside a silo has another id there.</summary>
    private static string SubscriberOf(DurableCall call, GrainId target) => call.Token switch
    {
        { IsNamed: true, Reader: { } name } => name,
        _ => target.IsClient() ? "" : target.ToString(),
    };

    private static async Task DeliverGuardedAsync(IOutgoingGrainCallContext context, DurableCall call, BacklogGuard backlog)
    {
        var attempt = await backlog.BeginAsync(SubscriberOf(call, context.TargetId), call.Item.Partition, call.Item.Offset, CancellationToken.None);
        if (attempt.Marks is not null)
        {
            call.Isolate();
        }

        var delivery = context.Invoke();
        await delivery.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await backlog.EndAsync(attempt, delivery.Exception?.InnerException switch
        {
            TimeoutException when call.Outcome != DeadLetterReason.Refused => AttemptEnd.Unknown,
            SiloUnavailableException => AttemptEnd.Unknown,
            OrleansException => AttemptEnd.NotRun,
            null when delivery.IsCompletedSuccessfully && context.Result is not null => AttemptEnd.NotRun, // the subscriber asks for another position
            _ => AttemptEnd.Survived,
        });
        await delivery;
    }

    private async Task DeliverAsync(IOutgoingGrainCallContext context, DurableCall call)
    {
        try
        {
            await (call.Cursor?.BacklogOf(call.Item) is { } backlog ? DeliverGuardedAsync(context, call, backlog) : context.Invoke());
        }
        catch (Exception failure)
        {
            (call.SiloCrashes ??= new()).Add(failure, Silos.CurrentSnapshot);
            call.HasCrashedTooOften = failure is CrashedHandlerException || call.SiloCrashes.AreTooMany;
            throw;
        }
    }
}

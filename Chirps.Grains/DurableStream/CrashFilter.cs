using Chirps.Channels.Crashes;
using Chirps.Channels.Retries;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Counts the silos that end while they handle a message. Only a call filter knows the subscriber of a delivery, and why it has failed. Thread-safe.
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

    private static async ValueTask<GuardedAttempt> BeginAsync(BacklogGuard backlog, DurableCall call, GrainId target)
    {
        try
        {
            var attempt = await backlog.BeginAsync(SubscriberOf(call, target), call.Item.Partition, call.Item.Offset, CancellationToken.None);
            if (attempt.Marks is not null)
            {
                call.Isolate();
            }

            return attempt;
        }
        catch (CrashedHandlerException)
        {
            call.HasCrashedTooOften = true;
            throw;
        }
    }

    private async Task DeliverAsync(IOutgoingGrainCallContext context, DurableCall call)
    {
        // A group counts the crashes of the reading silo itself.
        var guard = call.Cursor?.Backlog is { } backlog && backlog.Contains(call.Item.Partition, call.Item.Offset) && (call.Item.Share is null || backlog.FollowsCrash) ? backlog : null;
        var attempt = guard is null ? default : await BeginAsync(guard, call, context.TargetId);
        var end = AttemptEnd.NotRun;
        using var open = call.Item.Share?.Calls.Begin();
        try
        {
            await context.Invoke();

            // With a result, the subscriber asks for another position.
            end = context.Result is null ? AttemptEnd.Survived : AttemptEnd.NotRun;
        }
        catch (Exception failure)
        {
            end = Fail(call, context.TargetId, failure);
            throw;
        }
        finally
        {
            await (guard?.EndAsync(attempt, end) ?? default);
        }
    }

    private AttemptEnd Fail(DurableCall call, GrainId target, Exception failure)
    {
        var before = (call.SiloCrashes ??= new()).Count;
        call.SiloCrashes.Add(failure, Silos.CurrentSnapshot);
        if (call.SiloCrashes.Count > before)
        {
            // The count must be in the store, because Orleans moves queues whenever a silo ends or returns.
            call.Cursor?.Backlog?.Suspect(SubscriberOf(call, target), call.Item.Partition, call.Item.Offset);
            return AttemptEnd.Crashed;
        }

        return failure switch
        {
            TimeoutException when call.Outcome != DeadLetterReason.Refused => AttemptEnd.Running,
            OrleansException => AttemptEnd.NotRun,
            _ => AttemptEnd.Survived,
        };
    }
}

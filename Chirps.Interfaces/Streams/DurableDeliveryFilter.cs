using System.Collections.Concurrent;
using Chirps.Grains.EventStream;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>Durable messages on their way to a subscriber.</summary>
internal interface IDurableDelivery
{
    StreamId StreamId { get; }

    /// <summary>Equal for all attempts of one delivery.</summary>
    object Identity { get; }

    /// <summary>Whether the attempt must fail, because no observer has taken a message in it.</summary>
    bool StaysUnread(bool isSilo);
}

/// <summary>
/// Corrects what Orleans does with a message on the side of the subscriber. That can be another process, where a call filter is the only code of Chirps in the call.
/// </summary>
/// <remarks>
/// <para>Orleans repeats a call that takes longer than its timeout, and a reentrant grain would handle the message a second time. So an attempt waits for the earlier one.</para>
/// <para>
/// <c>UnsubscribeAsync</c> removes the observer before it notifies the silo, and Orleans drops the messages in between with a successful answer. The silo would store the reader's progress behind
/// them. So a delivery that no observer has read fails.
/// </para>
/// </remarks>
/// <param name="isSilo">In a silo, only unread messages of readers with a name fail. Grains may ignore an implicit subscription, which must not delay the position that it shares with others.</param>
/// <param name="otherTypes">Reports the events that a subscriber has left out.</param>
internal sealed class DurableDeliveryFilter(bool isSilo, OtherTypeReports otherTypes) : IIncomingGrainCallFilter
{
    // The positions among the arguments of Orleans' delivery call.
    private const int SubscriptionArgument = 0;
    private const int BatchArgument = 2;

    /// <summary>The end of the error for a delivery without an observer. The reading silo recognizes it, also from an older subscriber.</summary>
    private const string Unobserved = " has unsubscribed, or has not resumed its subscription. The message stays unread.";

    private readonly ConcurrentDictionary<(object? Subscription, object Delivery), Task> _running = new();

    public static void AddTo(IServiceCollection services, bool isSilo = false) => services.TryAddEnumerable(
        ServiceDescriptor.Singleton<IIncomingGrainCallFilter, DurableDeliveryFilter>(provider => new(isSilo, ActivatorUtilities.CreateInstance<OtherTypeReports>(provider))));

    /// <summary>Calls a subscriber that is not a dead client. Orleans would end its subscription for a <see cref="ClientNotAvailableException"/>, whichever client that is about.</summary>
    public static async Task InvokeLiveSubscriberAsync(IGrainCallContext context)
    {
        try
        {
            await context.Invoke();
        }
        catch (ClientNotAvailableException exception)
        {
            throw new InvalidOperationException($"The subscriber has called a client that is not available: {exception.Message}", exception);
        }
    }

    public static bool LacksObserver(Exception failure) => failure.GetType() == typeof(InvalidOperationException) && failure.Message.EndsWith(Unobserved, StringComparison.Ordinal);

    /// <summary>Returns what a delivery carries. For any other call, the result is of another type.</summary>
    public static object? BatchOf(IGrainCallContext context) => context.Request.GetArgumentCount() > BatchArgument ? context.Request.GetArgument(BatchArgument) : null;

    public Task Invoke(IIncomingGrainCallContext context)
    {
        return BatchOf(context) switch
        {
            IDurableDelivery delivery => DeliverAsync(context, delivery),
            IBatchContainerBatch { BatchContainers: [EventBatch first, ..] } several => DeliverAsync(context, first, several.BatchContainers),
            IBatchContainer => InvokeLiveSubscriberAsync(context),
            _ => context.Invoke(),
        };
    }

    private async Task DeliverAsync(IIncomingGrainCallContext context, IDurableDelivery delivery, List<IBatchContainer>? parts = null)
    {
        var key = (Subscription: context.Request.GetArgument(SubscriptionArgument), delivery.Identity);
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier;
        while ((earlier = _running.GetOrAdd(key, ended.Task)) != ended.Task)
        {
            // If it succeeds, Orleans answers this attempt with the next position, and calls no handler.
            await earlier;
        }

        try
        {
            await InvokeLiveSubscriberAsync(context);
            if (parts is not null || delivery is EventBatch { LeftOut: not null })
            {
                foreach (var batch in parts?.Cast<EventBatch>() ?? [(EventBatch)delivery])
                {
                    await otherTypes.ReportAsync(context, key.Subscription, batch);
                }
            }
        }
        finally
        {
            _running.TryRemove(key, out _);
            ended.SetResult();
        }

        // With a result, the subscriber asks the silo for another position, and the message does not count as delivered either.
        if (context.Result is null && delivery.StaysUnread(isSilo))
        {
            throw new InvalidOperationException($"The subscriber of {delivery.StreamId}{Unobserved}");
        }
    }
}

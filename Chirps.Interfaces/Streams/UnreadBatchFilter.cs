using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Fails the delivery of a durable message that no observer of this client has read. <c>UnsubscribeAsync</c> removes the observer before it notifies the silo, and Orleans
/// drops the messages in between with a successful answer. The silo would store the reader's progress behind them.
/// </summary>
internal sealed class UnreadBatchFilter : IIncomingGrainCallFilter
{
    /// <summary>The position of the batch among the arguments of Orleans' delivery call.</summary>
    private const int BatchArgument = 2;

    public static void AddTo(IServiceCollection services) => services.TryAddEnumerable(ServiceDescriptor.Singleton<IIncomingGrainCallFilter, UnreadBatchFilter>());

    public Task Invoke(IIncomingGrainCallContext context)
        => context.Request.GetArgumentCount() > BatchArgument && context.Request.GetArgument(BatchArgument) is DurableBatch batch ? DeliverAsync(context, batch) : context.Invoke();

    private static async Task DeliverAsync(IIncomingGrainCallContext context, DurableBatch batch)
    {
        await context.Invoke();

        // With a result, the subscriber asks the silo for another position, and the message does not count as delivered either.
        if (!batch.WasRead && context.Result is null)
        {
            throw new InvalidOperationException($"The client has unsubscribed from {batch.StreamId}. The message stays unread.");
        }
    }
}

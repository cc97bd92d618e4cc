using System.Collections.Concurrent;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// A pulling agent that takes a stream over asks all subscribers for their positions. Until the last one has answered, it neither delivers nor stops, and a client that has ended never does.
/// This answers for a late client that it has no position, and makes the agent ask again later. Meanwhile the client refuses deliveries from a wrong position. Thread-safe.
/// </summary>
internal sealed class LateClients(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<(GrainId? Agent, GuidId? Subscription), bool> _late = new();

    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        switch (context.MethodName)
        {
            case "RegisterProducer" when context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.DurableProvider && Orleans.MissingForDurable is null:
                return RegisterAsync(context, context.Argument<GrainId>());
            case "GetSequenceToken" when _late.TryRemove((context.SourceId, context.Argument<GuidId>()), out _):
                context.Result = null;
                return Task.CompletedTask;
            default:
                return context.Invoke();
        }
    }

    private async Task RegisterAsync(IOutgoingGrainCallContext context, GrainId agent)
    {
        await context.Invoke();
        var clients = (context.Result as IEnumerable<PubSubSubscriptionState> ?? []).Where(static one => one.Consumer.IsExternalClient());
        await Task.WhenAll(clients.Select(client => Task.Run(() => ProbeAsync(agent, client))));
    }

    private async Task ProbeAsync(GrainId agent, PubSubSubscriptionState client)
    {
        var asking = AskAsync(client);
        await ((Task)asking).WaitAsync(_timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!asking.IsCompleted)
        {
            _late[(agent, client.SubscriptionId)] = true;
            FinishAsync(agent, client, asking).Ignore();
        }
    }

    private async Task FinishAsync(GrainId agent, PubSubSubscriptionState client, Task<bool> asking)
    {
        var needsAgent = await asking;
        if (!_late.TryRemove((agent, client.SubscriptionId), out _) && needsAgent)
        {
            await Orleans.AddSubscriberAsync(agent, client);
        }
    }

    /// <returns>Whether the client has a position, or is gone for good. The agent must learn both.</returns>
    private async Task<bool> AskAsync(PubSubSubscriptionState client)
    {
        for (var stop = services.GetRequiredService<StreamStop>(); !stop.HasStopped; await Task.Delay(_timeout))
        {
            try
            {
                return await Orleans.AskAsync(Orleans.ConsumerOf(client.Consumer), client.SubscriptionId) is not null;
            }
            catch (Exception exception) when (exception is TimeoutException or OrleansMessageRejectionException)
            {
                // Orleans gives up a client after a minute or two.
            }
            catch (Exception)
            {
                return true;
            }
        }

        return false;
    }
}

using System.Collections.Concurrent;
using System.Text;
using Chirps.Grains.OrleansInternals;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// A pulling agent that takes a stream over asks all subscribers for their positions. Until the last one has answered, it neither delivers nor stops, and a client that has ended never does.
/// This answers for a late client that it has no position, and makes the agent ask again later. Meanwhile the client refuses deliveries from a wrong position.
/// A stopping agent also waits for its running calls, so this ends the late ones, also for the provider <c>chirps</c>. Thread-safe.
/// </summary>
internal sealed class LateClients(IServiceProvider services) : IOutgoingGrainCallFilter, IDisposable
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);
    private static readonly byte[] _provider = Encoding.UTF8.GetBytes(ChirpsStreams.DurableProvider);

    private readonly ConcurrentDictionary<(GrainId? Agent, GuidId? Subscription), bool> _late = new();

    /// <summary>The agents of the provider <c>chirps</c>. Its subscribers have no positions, so a client is never asked.</summary>
    private readonly ConcurrentDictionary<GrainId, bool> _meshAgents = new();

    /// <summary>Canceled shortly after delivery has stopped.</summary>
    private readonly CancellationTokenSource _stopped = new();

    private OrleansStreams Orleans => field ??= services.GetRequiredService<OrleansStreams>();

    public void Stop() => _stopped.CancelAfter(_timeout);

    public void Dispose() => _stopped.Cancel();

    public Task Invoke(IOutgoingGrainCallContext context)
    {
        switch (context.MethodName)
        {
            case "RegisterProducer" when context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.DurableProvider && Orleans.MissingForDurable is null:
                return RegisterAsync(context, context.Argument<GrainId>());
            case "RegisterProducer" when context.Argument<QualifiedStreamId>().ProviderName == ChirpsStreams.Provider:
                _meshAgents[context.Argument<GrainId>()] = true;
                return context.Invoke();
            case "GetSequenceToken" when context.TargetId.IsExternalClient() && IsMeshAgent(context.SourceId):
            case "GetSequenceToken" when _late.TryRemove((context.SourceId, context.Argument<GuidId>()), out _):
                context.Result = null;
                return Task.CompletedTask;
            default:
                var isOfChirps = IsAgent(context.SourceId) || IsMeshAgent(context.SourceId);
                return isOfChirps && context.TargetId.IsExternalClient() ? CallUntilStoppedAsync(context) : context.Invoke();
        }
    }

    /// <summary>The key of an agent contains the name of its provider.</summary>
    public static bool IsAgent(GrainId? source) => source is { } id && id.IsSystemTarget() && id.Key.AsSpan().IndexOf(_provider) >= 0;

    private bool IsMeshAgent(GrainId? source) => source is { } id && _meshAgents.ContainsKey(id);

    private async Task CallUntilStoppedAsync(IOutgoingGrainCallContext context)
    {
        if (!_stopped.IsCancellationRequested)
        {
            var call = context.Invoke();
            await call.WaitAsync(_stopped.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (call.IsCompleted)
            {
                await call;
                return;
            }

            call.Ignore();
        }

        throw new TimeoutException("The client did not answer before this silo stopped. If the message is stored, it gets it again from the next silo.");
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

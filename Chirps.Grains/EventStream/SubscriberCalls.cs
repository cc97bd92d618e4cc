using System.Collections.Concurrent;
using Chirps.Channels.Groups;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Grains.OrleansInternals;
using Chirps.Iggy.Backend;
using Microsoft.Extensions.DependencyInjection;
using Orleans.GrainReferences;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Calls subscribers, in this cluster or through a silo of theirs. Thread-safe.</summary>
internal sealed class SubscriberCalls(DeliveryServices services)
{
    private readonly CallLimit _grains = new(services.Options.ConcurrentCallsMax, TimeProvider.System);
    private readonly CallLimit _clients = new(services.Options.ConcurrentCallsMax, TimeProvider.System);
    private readonly OpenCalls _open = services.Reading.CallsOf(services.Channel, DurableChannels.ProviderGroup);
    private readonly ConcurrentDictionary<GrainType, IGrainReferenceActivator> _consumers = new();

    /// <summary>Limits the pumps that have read their message again, and so their memory.</summary>
    public CallLimit Rereads { get; } = new(services.Options.ConcurrentCallsMax, TimeProvider.System);

    /// <summary>Clients have their own places, because calls to one that has ended take long.</summary>
    public CallLimit LimitOf(GrainId subscriber) => subscriber.IsClient() ? _clients : _grains;

    /// <inheritdoc cref="OrleansStreams.DeliverAsync"/>
    public Task<object?> DeliverAsync(string cluster, Subscription subscription, StreamMessage message, IBatchContainer batch, object? handshake, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (cluster == services.Cluster)
        {
            var consumer = subscription.Reference ??= ConsumerOf(subscription.Grain);
            return _open.CountAsync(services.Orleans.DeliverAsync(consumer, subscription.State, batch, handshake)).WaitAsync(cancellationToken);
        }

        var delivery = new ForwardedDelivery(message.Source!.Partition, message.Offset, (DeliveryMark)batch.SequenceToken, ((EventBatch)batch).First, handshake);
        return services.Peers.ForwardAsync(cluster, new ForwardedCall(ForwardedKind.Deliver, subscription.State, delivery), cancellationToken);
    }

    /// <inheritdoc cref="OrleansStreams.AskAsync"/>
    public Task<object?> AskAsync(Subscription subscription, CancellationToken cancellationToken) => CallAsync(subscription, ForwardedKind.Ask, null, cancellationToken);

    public Task ReportAsync(Subscription subscription, Exception error, CancellationToken cancellationToken) => CallAsync(subscription, ForwardedKind.Report, error, cancellationToken);

    public Task UnsubscribeAsync(Subscription subscription, CancellationToken cancellationToken) => CallAsync(subscription, ForwardedKind.Unsubscribe, null, cancellationToken);

    /// <summary>Makes a call in this cluster.</summary>
    public async Task<object?> RunAsync(ForwardedCall call, CancellationToken cancellationToken)
    {
        var (orleans, state) = (services.Orleans, call.Subscription);
        var consumer = orleans.ConsumerOf(state.Consumer);
        switch (call.Kind, call.Argument)
        {
            case (ForwardedKind.Ask, _):
                return await orleans.AskAsync(consumer, state.SubscriptionId);
            case (ForwardedKind.Deliver, ForwardedDelivery delivery):
                return await _open.CountAsync(orleans.DeliverAsync(consumer, state, await ReadAsync(delivery, cancellationToken), delivery.Handshake));
            case (ForwardedKind.Report, Exception error):
                // Orleans calls OnSubscribed of a new activation only for a delivery, and drops an error that comes first.
                var attaching = state.Consumer.IsClient() ? Task.CompletedTask : orleans.DeliverAsync(consumer, state, EventBatch.Empty(state.Stream, services.Serializer), null);
                await attaching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await orleans.Report.Call(consumer, state.SubscriptionId, error);
                return null;
            case (ForwardedKind.Unsubscribe, _):
                await OrleansTypes.PubSub(services.Silo, StreamPubSubType.ExplicitGrainBasedOnly).UnregisterConsumer(state.SubscriptionId, state.Stream);
                return null;
            default:
                throw new NotSupportedException($"This version of Chirps does not know the forwarded call {call.Kind}.");
        }
    }

    /// <summary>Returns a reference with only the application's call filters. Those of Chirps serve the pulling agents of other providers, and would slow each delivery.</summary>
    private GrainReference ConsumerOf(GrainId subscriber) => _consumers.GetOrAdd(subscriber.Type, CreateActivator).CreateReference(subscriber);

    private IGrainReferenceActivator CreateActivator(GrainType type)
        => FilteredReferences.Create(services.Silo, type, OrleansTypes.Get(OrleansTypes.Consumer), [.. services.Silo.GetServices<IOutgoingGrainCallFilter>()]);

    private async Task<object?> CallAsync(Subscription subscription, ForwardedKind kind, object? argument, CancellationToken cancellationToken)
    {
        var (cluster, call) = (services.Classes.ClusterOf(subscription), new ForwardedCall(kind, subscription.State, argument));
        return await (cluster == services.Cluster ? RunAsync(call, cancellationToken).WaitAsync(cancellationToken) : services.Peers.ForwardAsync(cluster, call, cancellationToken));
    }

    private async Task<EventBatch> ReadAsync(ForwardedDelivery delivery, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await services.Reading.Source.Required().FindAsync(services.Channel, (uint)delivery.Partition, Seek.Offset(delivery.Offset), 1, cancellationToken);
            return ConsumedMessage.AllOf(delivery.Partition, polled) is [var message] && message.Offset == delivery.Offset && message.StoredAt.UtcTicks == delivery.Mark.StoredTicks
                ? new EventBatch(StreamMessage.Read(services.Serializer, message).Stored, delivery.Mark, delivery.First, services.Serializer)
                : throw new InvalidOperationException($"Cluster '{services.Cluster}' does not find the event in the store.");
        }
        catch (StoreException exception)
        {
            throw new SiloUnavailableException($"Cluster '{services.Cluster}' cannot read the event: {exception.Message}");
        }
    }
}

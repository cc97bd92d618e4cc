using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Grains.OrleansInternals;

/// <summary>
/// Makes the calls of Orleans' pulling agents: finds the subscribers of a stream, and delivers to them. The grain interfaces are internal, but silos and clients of different versions
/// call each other through them, so they only gain optional parameters.
/// </summary>
/// <remarks>A <i>handshake</i> is the position that a subscriber expects. It accepts a delivery only with that handshake, and returns it otherwise.</remarks>
internal sealed class OrleansStreams(IGrainFactory grains, GrainInterfaceTypeResolver interfaces)
{
    private static readonly TimeSpan _clientTime = TimeSpan.FromMilliseconds(100);
    private static readonly Type? _consumer = OrleansTypes.Find(OrleansTypes.Consumer);
    private static readonly Type? _rendezvous = OrleansTypes.Find(OrleansTypes.Rendezvous);
    private static readonly Type? _handshake = OrleansTypes.Find(OrleansTypes.Handshake);
    private static readonly string[] _providerTypes = [OrleansTypes.ImplicitTable, OrleansTypes.ImplicitPubSub, OrleansTypes.RendezvousState];

    private readonly Lazy<GrainInterfaceType> _consumerInterface = new(() => interfaces.GetGrainInterfaceType(OrleansTypes.Get(OrleansTypes.Consumer)));
    private readonly OrleansMethod<Func<object, QualifiedStreamId, Task<PubSubSubscriptionState[]>>> _consumers = new(_rendezvous, "DiagGetConsumers");
    private readonly OrleansMethod<Func<object, Task>> _validate = new(_rendezvous, "Validate");
    private readonly OrleansMethod<Func<IAddressable, GuidId, Task>> _ask = new(_consumer, "GetSequenceToken");
    private readonly OrleansMethod<Func<Task, object?>> _answerOf = new(_handshake is null ? null : typeof(Task<>).MakeGenericType(_handshake), "get_Result");
    private readonly OrleansMethod<Func<IAddressable, GuidId, QualifiedStreamId, IBatchContainer, object?, Task>> _deliver = new(_consumer, "DeliverBatch");
    private readonly OrleansMethod<Func<IAddressable, GuidId, QualifiedStreamId, GrainId, string?, Task>> _addSubscriber = new(OrleansTypes.Find(OrleansTypes.Producer), "AddSubscriber");

    /// <summary>Calls a subscriber's <c>OnErrorAsync</c>.</summary>
    public OrleansMethod<Func<IAddressable, GuidId, Exception, Task>> Report { get; } = new(_consumer, "ErrorInStream");

    /// <summary>Returns the handshake that a subscriber expects after it has accepted a batch with this token.</summary>
    public OrleansMethod<Func<StreamSequenceToken, object>> HandshakeAfter { get; } = new(_handshake, "CreateDeliveyToken");

    /// <summary>Returns the handshake of a subscriber that begins with this token.</summary>
    public OrleansMethod<Func<StreamSequenceToken, object>> HandshakeAt { get; } = new(_handshake, "CreateStartToken");

    public OrleansMethod<Func<object, StreamSequenceToken?>> TokenOf { get; init; } = new(_handshake, "get_Token");

    public OrleansMethod<Action<object, StreamSequenceToken>> SetToken { get; } = new(_handshake, "set_Token");

    public OrleansMethod<Func<Guid, bool>> IsImplicit { get; } = new(OrleansTypes.Find("Orleans.Streams.SubscriptionMarker"), "IsImplicitSubscription");

    /// <summary>What Orleans lacks for a provider of <c>AddChirpsStreams</c>; <see langword="null"/> if it has everything.</summary>
    public string? MissingForProvider
        => _consumers.Missing ?? _validate.Missing ?? _ask.Missing ?? _deliver.Missing ?? Report.Missing ?? HandshakeAfter.Missing ?? TokenOf.Missing
            ?? Array.Find(_providerTypes, static name => OrleansTypes.Find(name) is null)
            ?? new OrleansMethod<Func<object, GuidId, QualifiedStreamId, GrainId, string, Task>>(_rendezvous, RendezvousCalls.Register).Missing
            ?? new OrleansMethod<Func<object, GuidId, QualifiedStreamId, Task>>(_rendezvous, RendezvousCalls.Unregister).Missing
            ?? new OrleansMethod<Func<object, QualifiedStreamId, GrainId, Task<List<StreamSubscription>>>>(_rendezvous, "GetAllSubscriptions").Missing;

    /// <summary>The same for <c>chirps-durable</c>.</summary>
    public string? MissingForDurable
        => TokenOf.Missing ?? SetToken.Missing ?? IsImplicit.Missing ?? _ask.Missing ?? _addSubscriber.Missing ?? HandshakeAt.Missing ?? _deliver.Missing ?? Report.Missing;

    /// <summary>Whether a handshake asks for the earliest available event, which is possible since Orleans 10.4.</summary>
    public static bool WantsEarliest(object handshake) => handshake.GetType().GetProperty("StartPosition")?.GetValue(handshake)?.ToString() == "EarliestAvailable";

    /// <summary>Returns a registry of the implicit subscriptions of other classes than those of the running silos.</summary>
    public static IStreamPubSub ImplicitPubSub(IServiceProvider services, IClusterManifestProvider classes)
    {
        var table = ActivatorUtilities.CreateInstance(services, OrleansTypes.Get(OrleansTypes.ImplicitTable), new GrainBindingsResolver(classes));
        return (IStreamPubSub)ActivatorUtilities.CreateInstance(services, OrleansTypes.Get(OrleansTypes.ImplicitPubSub), table);
    }

    /// <summary>Waits a moment for a call to a client, and ignores its failure. A client runs one handler at a time, which may be the one that waits for this silo.</summary>
    public static async Task WaitForClientAsync(Task call)
    {
        call.Ignore();
        await call.WaitAsync(_clientTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns the subscriber's side of an activation, for direct calls on its scheduler.</summary>
    public static IAddressable? ConsumerIn(IGrainContext grain) => grain.GetComponent(_consumer!) as IAddressable;

    public IAddressable ConsumerOf(GrainId grain) => grains.GetGrain(grain, _consumerInterface.Value);

    /// <summary>Returns the handshake of a subscriber, if it has one.</summary>
    public Task<object?> AskAsync(IAddressable consumer, GuidId subscription) => AnswerAsync(_ask.Call(consumer, subscription));

    /// <returns><see langword="null"/> if the subscriber has accepted the batch; otherwise the handshake that it expects.</returns>
    public async Task<object?> DeliverAsync(IAddressable consumer, PubSubSubscriptionState subscription, IBatchContainer batch, object? handshake)
    {
        batch.ImportRequestContext(); // ends with this method
        var call = _deliver.Call(consumer, subscription.SubscriptionId, subscription.Stream, batch, handshake);
        await call;
        return _answerOf.Call(call);
    }

    /// <summary>Makes a pulling agent ask a subscriber for its position again.</summary>
    public Task AddSubscriberAsync(GrainId agent, PubSubSubscriptionState one)
        => _addSubscriber.Call(grains.GetGrain(agent, interfaces.GetGrainInterfaceType(OrleansTypes.Get(OrleansTypes.Producer))), one.SubscriptionId, one.Stream, one.Consumer, one.FilterData);

    /// <summary>Returns the token with which an activation of this silo is subscribing. It makes no grain call, which would wait for the activation.</summary>
    public async Task<StreamSequenceToken?> StartOfAsync(IGrainContext grain, GuidId subscription)
    {
        if (ConsumerIn(grain) is not { } consumer || await AskAsync(consumer, subscription) is not { } handshake)
        {
            return null;
        }

        return WantsEarliest(handshake) ? new EventSequenceToken(0) : TokenOf.Call(handshake);
    }

    /// <summary>Returns the explicit subscriptions. The public ways to get them either lack the data for filters, or write to the storage for each stream.</summary>
    public Task<PubSubSubscriptionState[]> ExplicitSubscriptionsAsync(QualifiedStreamId stream) => _consumers.Call(grains.GetGrain(_rendezvous!, stream.ToString()), stream);

    /// <summary>Makes Orleans read the explicit subscriptions from their storage again.</summary>
    public Task ReloadAsync(QualifiedStreamId stream) => ReloadGrainAsync(grains.GetGrain(_rendezvous!, stream.ToString()));

    /// <summary>The same for the grain of a stream: its reference, or its instance during one of its calls.</summary>
    public async Task ReloadGrainAsync(object rendezvous)
    {
        try
        {
            await _validate.Call(rendezvous);
        }
        catch (OrleansException exception) when (exception.GetType() == typeof(OrleansException))
        {
            // That is how it reports that they have changed.
        }
    }

    private async Task<object?> AnswerAsync(Task call)
    {
        await call;
        return _answerOf.Call(call);
    }
}

using System.Linq.Expressions;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>
/// Makes the calls of Orleans' pulling agents: finds the subscribers of a stream, and delivers to them. The grain interfaces are internal, but silos and clients of different versions
/// call each other through them, so they only gain optional parameters.
/// </summary>
/// <remarks>A <i>handshake</i> is the position that a subscriber expects. It accepts a delivery only with that handshake, and returns it otherwise.</remarks>
internal sealed class OrleansStreams(IGrainFactory grains, GrainInterfaceTypeResolver interfaces)
{
    public const string ConsumerInterface = "Orleans.Streams.IStreamConsumerExtension";
    public const string RendezvousInterface = "Orleans.Streams.IPubSubRendezvousGrain";

    private const string HandshakeClass = "Orleans.Streams.StreamHandshakeToken";

    private readonly GrainInterfaceType _consumer = interfaces.GetGrainInterfaceType(Find(ConsumerInterface));
    private readonly Func<object, QualifiedStreamId, Task<PubSubSubscriptionState[]>> _consumers
        = Bind<Func<object, QualifiedStreamId, Task<PubSubSubscriptionState[]>>>(Find(RendezvousInterface), "DiagGetConsumers");

    public static Type Consumer => field ??= Find(ConsumerInterface);

    public static Type Rendezvous => field ??= Find(RendezvousInterface);

    /// <summary>Delivers a batch with a handshake. Pass the completed task to <see cref="AnswerOf"/>.</summary>
    public Func<IAddressable, GuidId, QualifiedStreamId, IBatchContainer, object?, Task> Deliver { get; }
        = Bind<Func<IAddressable, GuidId, QualifiedStreamId, IBatchContainer, object?, Task>>(Find(ConsumerInterface), "DeliverBatch");

    /// <summary>Asks for the handshake. Pass the completed task to <see cref="AnswerOf"/>.</summary>
    public Func<IAddressable, GuidId, Task> Ask { get; } = Bind<Func<IAddressable, GuidId, Task>>(Find(ConsumerInterface), "GetSequenceToken");

    /// <summary>Calls a subscriber's <c>OnErrorAsync</c>.</summary>
    public Func<IAddressable, GuidId, Exception, Task> Report { get; } = Bind<Func<IAddressable, GuidId, Exception, Task>>(Find(ConsumerInterface), "ErrorInStream");

    /// <summary>Returns the handshake that a subscriber has answered, if any.</summary>
    public Func<Task, object?> AnswerOf { get; } = Bind<Func<Task, object?>>(typeof(Task<>).MakeGenericType(Find(HandshakeClass)), "get_Result");

    /// <summary>Returns the handshake that a subscriber expects after it has accepted a batch with this token.</summary>
    public Func<StreamSequenceToken, object> HandshakeAfter { get; } = Bind<Func<StreamSequenceToken, object>>(Find(HandshakeClass), "CreateDeliveyToken");

    public Func<object, StreamSequenceToken?> TokenOf { get; } = Bind<Func<object, StreamSequenceToken?>>(Find(HandshakeClass), "get_Token");

    public Func<Guid, bool> IsImplicit { get; } = Bind<Func<Guid, bool>>(Find("Orleans.Streams.SubscriptionMarker"), "IsImplicitSubscription");

    /// <summary>Whether a handshake asks for the earliest available event, which is possible since Orleans 10.4.</summary>
    public static bool WantsEarliest(object handshake) => handshake.GetType().GetProperty("StartPosition")?.GetValue(handshake)?.ToString() == "EarliestAvailable";

    /// <summary>Changes the position of a handshake.</summary>
    public static void SetToken(object handshake, StreamSequenceToken token) => Find(HandshakeClass).GetProperty("Token")!.SetValue(handshake, token);

    /// <summary>Returns Orleans' registry of subscriptions.</summary>
    public static IStreamPubSub PubSub(IServiceProvider services, StreamPubSubType type)
    {
        var runtime = Find("Orleans.Streams.IStreamProviderRuntime");
        return runtime.GetMethod("PubSub")?.Invoke(services.GetRequiredService(runtime), [type]) as IStreamPubSub ?? throw Unknown($"{runtime}.PubSub");
    }

    /// <summary>Returns a registry of the implicit subscriptions of other classes than those of the running silos.</summary>
    public static IStreamPubSub ImplicitPubSub(IServiceProvider services, IClusterManifestProvider classes)
    {
        var table = ActivatorUtilities.CreateInstance(services, Find("Orleans.Streams.ImplicitStreamSubscriberTable"), new GrainBindingsResolver(classes));
        return (IStreamPubSub)ActivatorUtilities.CreateInstance(services, Find("Orleans.Streams.ImplicitStreamPubSub"), table);
    }

    /// <summary>Returns the token with which an activation of this silo is subscribing. It makes no grain call, which would wait for the activation.</summary>
    public async Task<StreamSequenceToken?> StartOfAsync(IGrainContext grain, GuidId subscription)
    {
        if (grain.GetComponent(Find(ConsumerInterface)) is not IAddressable consumer)
        {
            return null;
        }

        var asking = Ask(consumer, subscription);
        await asking;
        return AnswerOf(asking) switch
        {
            null => null,
            var handshake when WantsEarliest(handshake) => new EventSequenceToken(0),
            var handshake => TokenOf(handshake),
        };
    }

    public IAddressable ConsumerOf(GrainId grain) => grains.GetGrain(grain, _consumer);

    /// <summary>Returns the explicit subscriptions. The public ways to get them either lack the data for filters, or write to the storage for each stream.</summary>
    public Task<PubSubSubscriptionState[]> ExplicitSubscriptionsAsync(QualifiedStreamId stream) => _consumers(grains.GetGrain(Rendezvous, stream.ToString()), stream);

    private static Type Find(string name) => typeof(IStreamPubSub).Assembly.GetType(name) ?? throw Unknown(name);

    /// <summary>Compiles a call of a method. The delegate's first parameter is the instance, unless the method is static. Further parameters of the method get their defaults.</summary>
    private static TDelegate Bind<TDelegate>(Type type, string name)
    {
        var method = type.GetRuntimeMethods().FirstOrDefault(one => one.Name == name) ?? throw Unknown($"{type}.{name}");
        ParameterExpression[] parameters = [.. typeof(TDelegate).GetMethod(nameof(Action.Invoke))!.GetParameters().Select(static one => Expression.Parameter(one.ParameterType))];
        var (instance, given) = method.IsStatic ? (null, parameters) : (Expression.Convert(parameters[0], type), parameters[1..]);
        var arguments = method.GetParameters().Select((one, at) => at < given.Length ? Expression.Convert(given[at], one.ParameterType) : (Expression)Expression.Default(one.ParameterType));
        return Expression.Lambda<TDelegate>(Expression.Call(instance, method, arguments), parameters).Compile();
    }

    private static NotSupportedException Unknown(string member) => new($"The streams of Chirps do not support this version of Orleans: it lacks {member}.");
}

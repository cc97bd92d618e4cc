using System.Collections;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Grains.OrleansInternals;

/// <summary>
/// Accesses the state of the grain in which Orleans keeps the subscriptions of a stream. The type is internal, but its properties define the format in users' storage, so they do not change.
/// </summary>
internal static class RendezvousState
{
    private static readonly Lazy<ICodec> _codec = new(static () => (ICodec)Activator.CreateInstance(typeof(Codec<>).MakeGenericType(OrleansTypes.Get(OrleansTypes.RendezvousState)))!);

    private interface ICodec
    {
        object Read(Serializer serializer, byte[] state);

        byte[] Write(Serializer serializer, PubSubSubscriptionState[] subscriptions);
    }

    /// <summary>Returns the number of explicit subscriptions.</summary>
    public static int Consumers(object state) => SubscriptionsIn(state).Count(static one => !one.IsFaulted);

    /// <summary>Returns the subscriptions in the serialized state of a table's entry.</summary>
    public static PubSubSubscriptionState[] Deserialize(Serializer serializer, byte[]? state)
        => state is null ? [] : [.. SubscriptionsIn(_codec.Value.Read(serializer, state)).Where(static one => !one.IsFaulted)];

    /// <summary>The reverse of <see cref="Deserialize"/>.</summary>
    public static byte[]? Serialize(Serializer serializer, PubSubSubscriptionState[] subscriptions) => subscriptions.Length == 0 ? null : _codec.Value.Write(serializer, subscriptions);

    /// <summary>Makes the serializer create the codecs of the state, for which it needs the services.</summary>
    public static void Prepare(Serializer serializer) => _codec.Value.Write(serializer, []);

    /// <summary>Removes the producers on silos that do not respond. The grain notifies all producers of a new subscriber, and would wait for them.</summary>
    public static void RemoveSources(object state, IReadOnlyCollection<SiloAddress> silos)
    {
        if (silos.Count == 0)
        {
            return;
        }

        var sources = Read(state, "Producers") as IEnumerable ?? throw Unknown(state);
        var remove = sources.GetType().GetMethod("Remove") ?? throw Unknown(state);
        foreach (var source in sources.Cast<object>().ToArray())
        {
            if (source.GetType().GetField("Producer")?.GetValue(source) is GrainId id && SystemTargetGrainId.TryParse(id, out var target) && silos.Contains(target.GetSiloAddress()))
            {
                _ = remove.Invoke(sources, [source]);
            }
        }
    }

    private static object? Read(object state, string property) => state.GetType().GetProperty(property)?.GetValue(state);

    private static ISet<PubSubSubscriptionState> SubscriptionsIn(object state) => Read(state, "Consumers") as ISet<PubSubSubscriptionState> ?? throw Unknown(state);

    private static NotSupportedException Unknown(object state) => OrleansTypes.Unsupported("Chirps", $"the properties of {state.GetType()}");

    /// <summary>The bytes do not name their type, so the serializer needs it as an argument.</summary>
    private sealed class Codec<TState> : ICodec
        where TState : class, new()
    {
        public object Read(Serializer serializer, byte[] state) => serializer.Deserialize<TState>(state);

        public byte[] Write(Serializer serializer, PubSubSubscriptionState[] subscriptions)
        {
            var state = new TState();
            SubscriptionsIn(state).UnionWith(subscriptions);
            return serializer.SerializeToArray(state);
        }
    }
}

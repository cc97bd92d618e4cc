using Chirps.Grains.DurableStream;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>The events of one stored message, on their way to a subscriber.</summary>
[GenerateSerializer, Immutable, Alias("Chirps.EventBatch"), SerializationCallbacks(typeof(OnDeserializedCallbacks))]
internal sealed class EventBatch : IBatchContainer, IDurableDelivery, IOnDeserialized
{
    [Id(0)]
    private readonly StoredEvents _stored;

    [Id(1)]
    private readonly DeliveryMark _mark;

    /// <summary>The subscriber's token may point into the middle of the message.</summary>
    [Id(2)]
    private readonly int _first;

    [NonSerialized]
    private Serializer _serializer;

    [NonSerialized]
    private bool _wasRead;

    public EventBatch(StoredEvents stored, DeliveryMark mark, int first, Serializer serializer) => (_stored, _mark, _first, _serializer) = (stored, mark, first, serializer);

    public StreamId StreamId => _stored.Stream;

    public StreamSequenceToken SequenceToken => _mark;

    /// <summary>The index of the first event to deliver.</summary>
    public int First => _first;

    /// <summary>Whether the delivery fails if the subscription has no observer. Otherwise Orleans logs and drops the events, as with other providers.</summary>
    [Id(3)]
    public bool NeedsObserver { get; set; }

    /// <summary>The types of the events that <see cref="GetEvents"/> has left out, each with the requested type.</summary>
    [field: NonSerialized]
    public HashSet<(Type? Found, Type Wanted)>? LeftOut { get; private set; }

    object IDurableDelivery.Identity => _mark;

    /// <summary>Returns a batch without events. Its mark, if it has one, becomes the position of its subscriber.</summary>
    public static EventBatch Empty(StreamId stream, Serializer serializer, DeliveryMark? mark = null)
        => new(new StoredEvents(stream, 0, serializer.SerializeToArray<object?[]>([]), null), mark!, 0, serializer);

    /// <summary>Returns new copies of the events of a type. Their tokens are of Orleans' own type, which every grain storage can keep.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        _wasRead = true;
        var events = ReadEvents();
        for (var index = _first; index < events.Length; index++)
        {
            if (Fits<T>(events[index]))
            {
                yield return new((T)events[index]!, new EventSequenceToken(_mark.SequenceNumber, index));
            }
            else
            {
                (LeftOut ??= []).Add((events[index]?.GetType(), typeof(T)));
            }
        }
    }

    public bool ImportRequestContext()
    {
        if (_stored.Context is not { } context)
        {
            return false;
        }

        RequestContextExtensions.Import(_serializer.Deserialize<Dictionary<string, object>>(context));
        return true;
    }

    bool IDurableDelivery.StaysUnread(bool isSilo) => NeedsObserver && !_wasRead;

    void IOnDeserialized.OnDeserialized(DeserializationContext context) => _serializer = context.ServiceProvider.GetRequiredService<Serializer>();

    /// <summary>Whether a cast succeeds. It also converts between an enumeration and its number.</summary>
    private static bool Fits<T>(object? item) => item switch
    {
        T => true,
        null => default(T) is null,
        _ => (item is Enum || typeof(T).IsEnum) && Type.GetTypeCode(item.GetType()) == Type.GetTypeCode(typeof(T)),
    };

    private object?[] ReadEvents()
    {
        try
        {
            return _serializer.Deserialize<object?[]>(_stored.Events);
        }
        catch (SerializerException exception)
        {
            throw new InvalidDataException(
                $"Cannot deserialize an event of stream {StreamId}. If its class was renamed or removed, restore it. 'chirps replay' shows the stored name.", exception);
        }
    }
}

using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>One message for a subscriber in another process or, without an entry, the announcement that a stream has messages.</summary>
/// <remarks>
/// After a delivery, Orleans agrees with the subscriber's side on the batch's own token, and continues from there: behind the message. The event's token
/// is what the subscriber sees, and where it may start again: the message.
/// </remarks>
[GenerateSerializer, Immutable, Alias("Chirps.DurableBatch")]
internal sealed class DurableBatch : IBatchContainer, IDurableDelivery
{
    public DurableBatch(StreamId stream, DurableEntry entry, DurableToken at) => (StreamId, Token, Entry, At) = (stream, at.Behind(), entry, at);

    private DurableBatch(StreamId stream, DurableToken news) => (StreamId, Token, At) = (stream, news, news);

    [Id(0)]
    public StreamId StreamId { get; private set; }

    /// <summary>The position behind the message.</summary>
    [Id(1)]
    public DurableToken Token { get; private set; }

    [Id(2)]
    public DurableEntry? Entry { get; private set; }

    /// <summary>The position of the message.</summary>
    [Id(3)]
    public DurableToken At { get; private set; }

    /// <summary>Whether a subscriber has taken the message from this copy of the batch.</summary>
    [field: NonSerialized]
    public bool WasRead { get; private set; }

    public StreamSequenceToken SequenceToken => Token;

    object IDurableDelivery.Identity => Token;

    bool IDurableDelivery.StaysUnread(bool isSilo) => !WasRead && (!isSilo || Token.IsNamed);

    public static DurableBatch News(StreamId stream, DurableToken token) => new(stream, token);

    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        WasRead = true;
        return Entry is null ? [] : [DurableEvents.ToEvent<T>(Entry, At)];
    }

    public bool ImportRequestContext() => false;
}

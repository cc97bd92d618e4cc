using Chirps.Channels.Reading;

namespace Chirps.Grains.DurableStream;

/// <summary>The places of subscriptions without a token while they have no cursor. The position that they share must not pass these. Not thread-safe.</summary>
internal sealed class HeldPlaces(TimeProvider time)
{
    /// <summary>Orleans closes a cursor also for a subscription that has ended without a notice. Longer than it takes to close all cursors of a queue and to stop it.</summary>
    private static readonly TimeSpan _closedTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Guid, (StreamId Stream, ChannelPlace Place, DurableToken? Begin, long? ClosedAt)> _places = [];

    public void AddNew(StreamId stream, Guid subscription, ulong[] end, DurableToken begin) => _places.TryAdd(subscription, (stream, new ChannelPlace(end, null), begin, null));

    /// <param name="stream">The stream.</param>
    /// <param name="subscription">The subscription, if it is known.</param>
    /// <param name="done">Where its cursor was.</param>
    public void AddClosed(StreamId stream, Guid? subscription, ChannelPlace done) => _places[subscription ?? Guid.NewGuid()] = (stream, done, null, time.GetTimestamp());

    /// <summary>Records that a subscription has a cursor, or has ended.</summary>
    public void Remove(Guid subscription) => _places.Remove(subscription);

    /// <summary>Returns where a new subscription begins.</summary>
    public DurableToken? BeginOf(Guid subscription) => _places.GetValueOrDefault(subscription).Begin;

    /// <summary>Returns all places.</summary>
    /// <param name="mayExpire">Whether to forget those whose cursors were closed long ago.</param>
    public ILookup<StreamId, ChannelPlace> ToLookup(bool mayExpire)
    {
        foreach (var (subscription, _) in _places.Where(held => mayExpire && held.Value.ClosedAt is { } closed && time.GetElapsedTime(closed) >= _closedTime))
        {
            Remove(subscription);
        }

        return _places.Values.ToLookup(static held => held.Stream, static held => held.Place);
    }
}

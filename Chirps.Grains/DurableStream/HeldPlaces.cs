using Chirps.Channels.Reading;

namespace Chirps.Grains.DurableStream;

/// <summary>The places of subscriptions while no cursor stores their progress. The position that they share must not pass these. Not thread-safe.</summary>
internal sealed class HeldPlaces(TimeProvider time)
{
    /// <summary>Orleans closes a cursor also for a subscription that has ended without a notice. Longer than it takes to close all cursors of a queue and to stop it.</summary>
    private static readonly TimeSpan _closedTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Guid, (StreamId Stream, ChannelPlace Place, DurableToken? End, DurableToken? Token, long? ClosedAt)> _places = [];

    public void AddNew(StreamId stream, Guid subscription, DurableToken end, DurableToken? token)
        => _places.TryAdd(subscription, (stream, new ChannelPlace(end.Positions, end.Times), end, token, null));

    /// <param name="stream">The stream.</param>
    /// <param name="subscription">The subscription, if it is known.</param>
    /// <param name="done">Where its cursor was.</param>
    public void AddClosed(StreamId stream, Guid? subscription, ChannelPlace done) => _places[subscription ?? Guid.NewGuid()] = (stream, done, null, null, time.GetTimestamp());

    /// <summary>Records that a subscription has a cursor, or has ended. A grain's rewind without a name keeps its place until it has its own reader.</summary>
    public void Release(Guid subscription, DurableCursor? cursor)
    {
        if (cursor is not { Name: null } || _places.GetValueOrDefault(subscription).Token is not { IsNamed: false })
        {
            _ = _places.Remove(subscription);
        }
    }

    /// <summary>Returns where a new subscription begins.</summary>
    /// <param name="subscription">The subscription.</param>
    /// <param name="hasAnswered">Whether its subscriber has said that it has no position. It may have no handler then, so it must not take a name or join a group.</param>
    public DurableToken? BeginOf(Guid subscription, bool hasAnswered)
    {
        var (_, _, end, token, _) = _places.GetValueOrDefault(subscription);
        return token is null || (token.IsNamed && hasAnswered) ? end : token;
    }

    /// <summary>Returns all places.</summary>
    /// <param name="mayExpire">Whether to forget those whose cursors were closed long ago.</param>
    public ILookup<StreamId, ChannelPlace> ToLookup(bool mayExpire)
    {
        foreach (var (subscription, _) in _places.Where(held => mayExpire && held.Value.ClosedAt is { } closed && time.GetElapsedTime(closed) >= _closedTime))
        {
            _ = _places.Remove(subscription);
        }

        return _places.Values.ToLookup(static held => held.Stream, static held => held.Place);
    }
}

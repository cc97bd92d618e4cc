using Chirps.Channels.Reading;

namespace Chirps.Grains.DurableStream;

/// <summary>The places of subscriptions while no cursor stores their progress. The position that they share must not pass these. Not thread-safe.</summary>
internal sealed class HeldPlaces(TimeProvider time)
{
    /// <summary>Orleans closes a cursor also for a subscription that has ended without a notice. Longer than it takes to close all cursors of a queue and to stop it.</summary>
    private static readonly TimeSpan _closedTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Guid, Held> _places = [];

    public void AddNew(StreamId stream, Guid subscription, DurableToken end, DurableToken? token)
        => _places.TryAdd(subscription, new Held(stream, new ChannelPlace(end.Positions, null)) { End = end, Token = token });

    /// <param name="stream">The stream.</param>
    /// <param name="subscription">The subscription, if it is known.</param>
    /// <param name="done">Where its cursor was.</param>
    public void AddClosed(StreamId stream, Guid? subscription, ChannelPlace done) => _places[subscription ?? Guid.NewGuid()] = new Held(stream, done) { ClosedAt = time.GetTimestamp() };

    /// <summary>Records that a subscription has a cursor, or has ended. A grain's rewind without a name keeps its place until it has its own reader.</summary>
    public void Release(Guid subscription, DurableCursor? cursor)
    {
        if (_places.Remove(subscription, out var held) && cursor is { Name: null } && held.Token is { IsNamed: false })
        {
            _places[subscription] = held with { Place = held.Current, Cursor = cursor };
        }
    }

    /// <summary>Returns where a new subscription begins.</summary>
    /// <param name="subscription">The subscription.</param>
    /// <param name="hasAnswered">Whether its subscriber has said that it has no position. It may have no handler then, so it must not take a name or join a group.</param>
    public DurableToken? BeginOf(Guid subscription, bool hasAnswered)
    {
        var held = _places.GetValueOrDefault(subscription);
        return held.Token is null || (held.Token.IsNamed && hasAnswered) ? held.End : held.Token;
    }

    /// <summary>Returns all places.</summary>
    /// <param name="mayExpire">Whether to forget those whose cursors were closed long ago.</param>
    public ILookup<StreamId, ChannelPlace> ToLookup(bool mayExpire)
    {
        foreach (var (subscription, _) in _places.Where(held => mayExpire && held.Value.ClosedAt is { } closed && time.GetElapsedTime(closed) >= _closedTime))
        {
            _ = _places.Remove(subscription);
        }

        return _places.Values.ToLookup(static held => held.Stream, static held => held.Current);
    }

    private readonly record struct Held(StreamId Stream, ChannelPlace Place)
    {
        public DurableToken? End { get; init; }

        public DurableToken? Token { get; init; }

        public long? ClosedAt { get; init; }

        public DurableCursor? Cursor { get; init; }

        /// <summary>The start of a cursor names the messages before it, so it is not taken for a place in a channel that has started again. A rewind does not move the others back.</summary>
        public ChannelPlace Current => Cursor?.Begin is { } begin && !begin.IsBehind(Place) ? begin : Place;
    }
}

using Chirps.Channels.Reading;

namespace Chirps.Grains.DurableStream;

/// <summary>Keeps the progress of closed cursors until it is stored. Not thread-safe.</summary>
/// <remarks>When a queue stops or moves, Orleans closes its cursors one by one. Of those that share a name, the slowest must count, not the last.</remarks>
internal sealed class ClosedCursors
{
    private readonly Dictionary<(StreamId Stream, string Name), (ChannelPlace Done, long Newest, long Round)> _closed = [];
    private readonly Dictionary<(StreamId Stream, string Name), ChannelPlace> _taken = [];
    private long _newest;
    private long _round;

    /// <summary>Returns the number of a new cursor.</summary>
    public long NextNumber() => ++_newest;

    public ChannelPlace? Find(StreamId stream, string name) => _closed.GetValueOrDefault((stream, name)).Done ?? _taken.GetValueOrDefault((stream, name));

    public void Add(StreamId stream, string name, long number, ChannelPlace done)
    {
        // A cursor that was created after the other one had closed continues it.
        var wereBothOpen = _closed.TryGetValue((stream, name), out var other) && number <= other.Newest;
        _closed[(stream, name)] = (wereBothOpen ? ChannelPlace.Least(other.Done, done) : done, _newest, _round);
    }

    /// <summary>
    /// Returns the progress of the names without an open cursor, until <see cref="ForgetTaken"/>. That of other names stays until the next call, because their cursors may be about to close.
    /// </summary>
    public List<(StreamId Stream, string Name, ChannelPlace Done)> Take(Func<(StreamId, string), bool> isOpen)
    {
        foreach (var (key, closed) in _closed.Where(one => !isOpen(one.Key)))
        {
            _taken[key] = closed.Done;
        }

        foreach (var (key, _) in _closed.Where(one => !isOpen(one.Key) || one.Value.Round < _round))
        {
            _ = _closed.Remove(key);
        }

        _round++;
        return [.. _taken.Where(one => !isOpen(one.Key)).Select(static one => (one.Key.Stream, one.Key.Name, one.Value))];
    }

    public void ForgetTaken() => _taken.Clear();
}

using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>The ids of the last delivered messages that may be sent again. Not thread-safe.</summary>
/// <param name="capacity">The number of ids to remember; the oldest is dropped first.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RecentIds(int capacity)
{
    private readonly Dictionary<Guid, int> _ids = []; // with the hash of the topic
    private readonly Queue<Guid> _order = new();

    /// <summary>Whether an id is remembered.</summary>
    public bool Contains(Guid id) => _ids.ContainsKey(id);

    /// <summary>Whether an id is remembered for a topic. Programs may use one id for messages to several topics.</summary>
    public bool Contains(Guid id, ReadOnlySpan<byte> topic) => _ids.TryGetValue(id, out var known) && known == HashOf(topic);

    /// <summary>Removes an id.</summary>
    public void Remove(Guid id) => _ids.Remove(id);

    /// <summary>Adds an id.</summary>
    public void Add(Guid id) => Add(id, default);

    /// <summary>Adds the id of a message to a topic.</summary>
    public void Add(Guid id, ReadOnlySpan<byte> topic)
    {
        var isKnown = _ids.ContainsKey(id);
        _ids[id] = HashOf(topic);
        if (isKnown)
        {
            return;
        }

        _order.Enqueue(id);
        if (_order.Count > capacity)
        {
            _ids.Remove(_order.Dequeue());
        }
    }

    private static int HashOf(ReadOnlySpan<byte> topic)
    {
        var hash = new HashCode();
        hash.AddBytes(topic);
        return hash.ToHashCode();
    }
}

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The ids and offsets of the newest messages of a partition. Not thread-safe.</summary>
/// <param name="window">Maximum number of remembered messages; 0 for none.</param>
internal sealed class RecentMessages(int window)
{
    private readonly Dictionary<UInt128, ulong> _offsets = [];
    private readonly Queue<(UInt128 Id, ulong Offset)> _order = new();

    /// <summary>Maximum number of remembered messages.</summary>
    public int Window => window;

    /// <summary>Whether the window is full, so that older messages would not change it.</summary>
    public bool IsFull => _order.Count >= window;

    public bool TryFind(UInt128 id, out ulong offset) => _offsets.TryGetValue(id, out offset);

    /// <summary>Adds the newest message and removes the oldest one if the window is full.</summary>
    public void Add(UInt128 id, ulong offset)
    {
        if (window == 0)
        {
            return;
        }

        _offsets[id] = offset;
        _order.Enqueue((id, offset));
        if (_order.Count > window)
        {
            var oldest = _order.Dequeue();
            if (_offsets.TryGetValue(oldest.Id, out var stored) && stored == oldest.Offset)
            {
                _offsets.Remove(oldest.Id);
            }
        }
    }

    public void Clear()
    {
        _offsets.Clear();
        _order.Clear();
    }
}

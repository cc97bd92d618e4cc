using System.Diagnostics.CodeAnalysis;

namespace Chirps.Postgres;

/// <summary>A queue in which the keys take turns. The items of one key keep their order. Not thread-safe.</summary>
internal sealed class FairQueue<TKey, TItem>
    where TKey : notnull
{
    private readonly Dictionary<TKey, Queue<TItem>> _items = [];
    private readonly Queue<TKey> _turns = new();

    public bool IsEmpty => _turns.Count == 0;

    public void Add(TKey key, TItem item)
    {
        if (!_items.TryGetValue(key, out var items))
        {
            _items[key] = items = new();
            _turns.Enqueue(key);
        }

        items.Enqueue(item);
    }

    public bool TryTake([MaybeNullWhen(false)] out TItem item)
    {
        if (!_turns.TryDequeue(out var key))
        {
            item = default;
            return false;
        }

        item = _items[key].Dequeue();
        if (_items[key].Count > 0)
        {
            _turns.Enqueue(key);
        }
        else
        {
            _items.Remove(key);
        }

        return true;
    }
}

using System.Diagnostics.CodeAnalysis;
using Chirps.Engine.Time;

namespace Chirps.Engine.Carrier;

/// <summary>A bounded table. When it is full, a new entry evicts the least recently used one.</summary>
/// <param name="capacity">The maximum number of entries.</param>
internal sealed class RecentTable<TKey, TValue>(int capacity)
    where TKey : notnull
    where TValue : class
{
    // Entries are not kept in order of use: a lookup, one for each packet, only writes
    // the instant. Finding the oldest entry is left to the rare eviction.
    private readonly Dictionary<TKey, Entry> _entries = [];

    /// <summary>The number of entries.</summary>
    public int Count => _entries.Count;

    /// <summary>Whether the key has an entry.</summary>
    public bool Contains(TKey key) => _entries.ContainsKey(key);

    /// <summary>Finds an entry and marks it as used.</summary>
    public bool TryGet(TKey key, MeshInstant now, [NotNullWhen(true)] out TValue? value)
    {
        value = null;
        if (!_entries.TryGetValue(key, out var entry))
        {
            return false;
        }

        entry.Used = now;
        value = entry.Value;
        return true;
    }

    /// <summary>Adds or replaces an entry.</summary>
    /// <returns>The displaced value, if any: the previous one of the key, or that of an evicted key.</returns>
    public TValue? Set(TKey key, MeshInstant now, TValue value)
    {
        if (_entries.TryGetValue(key, out var entry))
        {
            var former = entry.Value;
            entry.Value = value;
            entry.Used = now;
            return former;
        }

        var displaced = _entries.Count >= capacity ? RemoveOldest() : null;
        _entries.Add(key, new Entry(value, now));
        return displaced;
    }

    /// <summary>Removes and returns all values.</summary>
    public IReadOnlyList<TValue> Clear()
    {
        TValue[] all = [.. _entries.Values.Select(entry => entry.Value)];
        _entries.Clear();
        return all;
    }

    private TValue RemoveOldest()
    {
        // Only when a new entry finds the table full, so never in a cluster within its limit.
        var oldest = _entries.MinBy(pair => pair.Value.Used);
        _entries.Remove(oldest.Key);
        return oldest.Value.Value;
    }

    private sealed class Entry(TValue value, MeshInstant used)
    {
        public TValue Value { get; set; } = value;

        public MeshInstant Used { get; set; } = used;
    }
}

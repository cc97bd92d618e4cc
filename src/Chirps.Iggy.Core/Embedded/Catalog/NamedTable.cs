using System.Collections.Immutable;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>An immutable table of items by id and name. Changes return a new table that shares most of its data.</summary>
internal sealed class NamedTable<T>
    where T : class, INamed
{
    private readonly ImmutableSortedDictionary<uint, T> _byId;
    private readonly ImmutableDictionary<string, uint> _byName;

    private NamedTable(ImmutableSortedDictionary<uint, T> byId, ImmutableDictionary<string, uint> byName, uint freeId) => (_byId, _byName, FreeId) = (byId, byName, freeId);

    public static NamedTable<T> Empty { get; } = StartingAt(0);

    /// <summary>The lowest free id.</summary>
    public uint FreeId { get; }

    public int Count => _byId.Count;

    /// <summary>All items, by ascending id.</summary>
    public IEnumerable<T> Values => _byId.Values;

    /// <summary>Returns an empty table whose ids start at a given value.</summary>
    public static NamedTable<T> StartingAt(uint firstId) => new(ImmutableSortedDictionary<uint, T>.Empty, ImmutableDictionary.Create<string, uint>(StringComparer.Ordinal), firstId);

    public T? Find(string name) => _byName.TryGetValue(name, out var id) ? _byId[id] : null;

    public T? Find(in IggyIdentifier id) => id.Name is { } name ? Find(name) : _byId.GetValueOrDefault(id.Number);

    /// <summary>Returns the table with an item added, or replaced if its id exists. Its name must not belong to another item.</summary>
    public NamedTable<T> With(T item)
    {
        var names = _byId.TryGetValue(item.Id, out var former) ? _byName.Remove(former.Name) : _byName;
        var all = _byId.SetItem(item.Id, item);
        var free = FreeId;
        while (all.ContainsKey(free))
        {
            free++;
        }

        return new NamedTable<T>(all, names.SetItem(item.Name, item.Id), free);
    }

    /// <summary>Returns the table without the item of an id.</summary>
    public NamedTable<T> Without(uint id)
        => _byId.TryGetValue(id, out var item) ? new NamedTable<T>(_byId.Remove(id), _byName.Remove(item.Name), Math.Min(FreeId, id)) : this;
}

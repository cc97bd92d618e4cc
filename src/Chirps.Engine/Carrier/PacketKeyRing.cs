namespace Chirps.Engine.Carrier;

/// <summary>The keys of a node. Packets sealed with any of them are accepted; the node seals its own with the current one. Immutable and thread-safe.</summary>
public sealed class PacketKeyRing
{
    private readonly PacketKey?[] _byId = new PacketKey?[byte.MaxValue + 1];

    /// <summary>Creates a key ring.</summary>
    /// <param name="keys">The keys.</param>
    /// <param name="current">The id of the key to seal with.</param>
    /// <exception cref="ArgumentException">Two keys have the same id, or none has the id <paramref name="current"/>.</exception>
    public PacketKeyRing(IEnumerable<PacketKey> keys, byte current)
    {
        ArgumentNullException.ThrowIfNull(keys);
        foreach (var key in keys)
        {
            if (_byId[key.Id] is not null)
            {
                throw new ArgumentException($"Two keys have the id {key.Id}.", nameof(keys));
            }

            _byId[key.Id] = key;
        }

        Current = _byId[current] ?? throw new ArgumentException($"The current key {current} is missing.", nameof(current));
    }

    /// <summary>The key to seal with.</summary>
    public PacketKey Current { get; }

    /// <summary>Finds a key by its id.</summary>
    internal PacketKey? Find(byte id) => _byId[id];
}

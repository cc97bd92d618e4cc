using System.Collections;

namespace Chirps.Grains.EventStream;

/// <summary>A Bloom filter of the keys at consecutive offsets. It rules out at least nineteen of twenty keys that are not among them. Not thread-safe.</summary>
/// <param name="offsets">Their number, a power of two.</param>
internal sealed class KeyFilter(int offsets)
{
    private readonly BitArray _bits = new(8 * offsets);

    /// <summary>Whether some of its known offsets are <see cref="KeyIndex.Unknown"/>.</summary>
    public bool HasGap { get; set; }

    public void Add(ReadOnlySpan<int> hashes)
    {
        foreach (var hash in hashes)
        {
            _bits[LowBitOf(hash)] = _bits[HighBitOf(hash)] = true;
            HasGap |= hash == KeyIndex.Unknown;
        }
    }

    public bool MayHave(int hash) => HasGap || (_bits[LowBitOf(hash)] && _bits[HighBitOf(hash)]);

    private int LowBitOf(int hash) => (hash >> 1) & (_bits.Length - 1);

    private int HighBitOf(int hash) => hash >>> (32 - int.Log2(_bits.Length));
}

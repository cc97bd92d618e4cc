using System.Collections;

namespace Chirps.Grains.EventStream;

/// <summary>The hashes of the keys at consecutive offsets. A Bloom filter lets a search skip nineteen of twenty blocks that lack its key. Not thread-safe.</summary>
internal sealed class KeyBlock
{
    private const int FilterMask = (8 * KeyIndex.BlockLength) - 1;

    private readonly BitArray _filter = new(FilterMask + 1);

    public int[] Hashes { get; } = new int[KeyIndex.BlockLength];

    /// <summary>Whether some of its known offsets are <see cref="KeyIndex.Unknown"/>.</summary>
    public bool HasGap { get; set; }

    public void Set(int index, ReadOnlySpan<int> hashes)
    {
        hashes.CopyTo(Hashes.AsSpan(index));
        foreach (var hash in hashes)
        {
            _filter[(hash >> 1) & FilterMask] = _filter[(hash >> 16) & FilterMask] = true;
            HasGap |= hash == KeyIndex.Unknown;
        }
    }

    /// <summary>Returns the first matches in a part that are near each other, counted from its beginning; a negative start if there is none.</summary>
    public (int Start, int End) FindRun(int hash, int index, int length)
    {
        if (!HasGap && !(_filter[(hash >> 1) & FilterMask] && _filter[(hash >> 16) & FilterMask]))
        {
            return (-1, 0);
        }

        // Only the search for one value is vectorized.
        var hashes = Hashes.AsSpan(index, length);
        var start = HasGap ? hashes.IndexOfAny(hash, KeyIndex.Unknown) : hashes.IndexOf(hash);
        var end = start + 1;
        while (start >= 0 && hashes[end..Math.Min(length, end + KeyIndex.NearDistance)].LastIndexOfAny(hash, KeyIndex.Unknown) is >= 0 and var further)
        {
            end += further + 1;
        }

        return (start, end);
    }
}

namespace Chirps.Grains.EventStream;

/// <summary>The hashes of the keys at consecutive offsets. Not thread-safe.</summary>
/// <param name="section">The filter that it shares with the other blocks of its section.</param>
internal sealed class KeyBlock(KeyFilter section)
{
    private readonly KeyFilter _filter = new(KeyIndex.BlockLength);

    public int[] Hashes { get; } = new int[KeyIndex.BlockLength];

    public KeyFilter Section => section;

    public void MarkGap() => _filter.HasGap = section.HasGap = true;

    public void Set(int index, ReadOnlySpan<int> hashes)
    {
        hashes.CopyTo(Hashes.AsSpan(index));
        _filter.Add(hashes);
        section.Add(hashes);
    }

    /// <summary>Returns the first matches in a part that are near each other, counted from its beginning; a negative start if there is none.</summary>
    public (int Start, int End) FindRun(int hash, int index, int length)
    {
        if (!_filter.MayHave(hash))
        {
            return (-1, 0);
        }

        // Only the search for one value is vectorized.
        var hashes = Hashes.AsSpan(index, length);
        var start = _filter.HasGap ? hashes.IndexOfAny(hash, KeyIndex.Unknown) : hashes.IndexOf(hash);
        var end = start + 1;
        while (start >= 0 && hashes[end..Math.Min(length, end + KeyIndex.NearDistance)].LastIndexOfAny(hash, KeyIndex.Unknown) is >= 0 and var further)
        {
            end += further + 1;
        }

        return (start, end);
    }
}

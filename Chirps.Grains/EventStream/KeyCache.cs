namespace Chirps.Grains.EventStream;

/// <summary>
/// The hash of the key at each recent offset of a partition, in four bytes. A grain that is activated resumes with an old token, and has usually missed nothing. This proves that without
/// reading the partition again for each grain. Thread-safe.
/// </summary>
/// <param name="offsetsMax">About how many offsets it keeps. Beyond that, it forgets the lowest ones.</param>
internal sealed class KeyCache(int offsetsMax)
{
    private const int BlockLength = 4096;
    private const int Unknown = 0;

    private readonly Lock _gate = new();
    private readonly SortedList<ulong, int[]> _blocks = [];

    public void Record(ulong offset, string key)
    {
        var (number, index) = Math.DivRem(offset, BlockLength);
        lock (_gate)
        {
            if (!_blocks.TryGetValue(number, out var block))
            {
                if (_blocks.Count > offsetsMax / BlockLength)
                {
                    _blocks.RemoveAt(0);
                }

                _blocks[number] = block = new int[BlockLength];
            }

            block[index] = HashOf(key);
        }
    }

    /// <summary>Returns the first range of offsets that may have messages with a key. It is empty, and at <paramref name="to"/>, if there is none.</summary>
    /// <param name="key">The key.</param>
    /// <param name="from">The first offset to consider.</param>
    /// <param name="to">The offset after the last one.</param>
    /// <param name="countMax">The maximum length of the range.</param>
    public (ulong First, int Count) Find(string key, ulong from, ulong to, int countMax)
    {
        var hash = HashOf(key);
        while (from < to)
        {
            var (number, index) = Math.DivRem(from, BlockLength);
            var length = (int)Math.Min(BlockLength - index, to - from);
            lock (_gate)
            {
                if (!_blocks.TryGetValue(number, out var block))
                {
                    return (from, Math.Min(length, countMax));
                }

                var hashes = block.AsSpan((int)index, length);
                var first = hashes.IndexOfAny(hash, Unknown);
                if (first >= 0)
                {
                    return (from + (ulong)first, hashes.Slice(first, Math.Min(length - first, countMax)).LastIndexOfAny(hash, Unknown) + 1);
                }
            }

            from += (ulong)length;
        }

        return (to, 0);
    }

    private static int HashOf(string key) => key.GetHashCode(StringComparison.Ordinal) | 1;
}

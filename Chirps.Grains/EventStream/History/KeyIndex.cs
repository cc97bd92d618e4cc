namespace Chirps.Grains.EventStream;

/// <summary>
/// Says where a partition may have the messages of a key. It has the hash of the key at each recent offset, and for earlier offsets the last one of each hash. A grain that resumes with an old
/// token has usually missed nothing, and this proves that without reading. Does no I/O. Thread-safe.
/// </summary>
/// <param name="first">The offset from which it grows in both directions.</param>
/// <param name="offsetsMax">About how many recent offsets it keeps.</param>
/// <param name="keysMax">About how many keys it keeps of the earlier ones.</param>
internal sealed class KeyIndex(ulong first, int offsetsMax, int keysMax)
{
    public const int BlockLength = 4096;

    /// <summary>The hash at an offset whose message is missing. It matches every key, so that readers notice the gap.</summary>
    public const int Unknown = 0;

    /// <summary>Reading this many messages of other keys costs less than another request.</summary>
    public const int NearDistance = 16;

    /// <summary>A search skips this many offsets at once. It holds the lock, so thousands that look at every block would stop the partition's reader for seconds.</summary>
    private readonly uint _sectionLength = (uint)Math.Max(BlockLength, 1 << int.Log2(offsetsMax / 64));

    private readonly Lock _gate = new();
    private readonly SortedList<ulong, KeyBlock> _blocks = [];
    private readonly Dictionary<int, ulong> _lastOffsets = [];

    // The last offsets cover the range from _floor to _recent, and the blocks the rest.
    private ulong _floor = first;
    private ulong _recent = first;
    private ulong _end = first;

    /// <summary>The offset after the newest known message.</summary>
    public ulong End => Volatile.Read(ref _end);

    private bool HasRoom => _blocks.Count <= offsetsMax / BlockLength;

    public static int HashOf(ReadOnlySpan<char> key) => string.GetHashCode(key) | 1;

    /// <summary>Adds a message at or after <see cref="End"/>.</summary>
    public void Add(ulong offset, int hash)
    {
        var (number, index) = Math.DivRem(offset, BlockLength);
        lock (_gate)
        {
            if (!_blocks.TryGetValue(number, out var block))
            {
                MakeRoom();
                block = AddBlock(number);
            }

            if (offset > _end)
            {
                block.MarkGap();
                _blocks.GetValueOrDefault((_end - 1) / BlockLength)?.MarkGap();
            }

            block.Set((int)index, [hash]);
            _end = offset + 1;
        }
    }

    /// <summary>Adds earlier messages of one block, if they reach the known ones and there is room.</summary>
    public void AddEarlier(ulong from, ReadOnlySpan<int> hashes)
    {
        var (number, index) = Math.DivRem(from, BlockLength);
        lock (_gate)
        {
            if (from >= _floor || from + (ulong)hashes.Length < _floor)
            {
                return;
            }

            hashes = hashes[..(int)(_floor - from)];
            if (_floor == _recent && (HasRoom || _blocks.ContainsKey(number)))
            {
                (_blocks.GetValueOrDefault(number) ?? AddBlock(number)).Set((int)index, hashes);
                _floor = _recent = from;
            }
            else if (_lastOffsets.Count < keysMax)
            {
                Summarize(_floor = from, hashes);
            }
        }
    }

    /// <summary>Returns the first part of a range that may have messages of a key. It is empty, and at the end, if there is none.</summary>
    /// <returns>The part, and whether it is too long and too little known to be read for one key.</returns>
    public (OffsetRange Range, bool NeedsPass) Find(int hash, ulong from, ulong to)
    {
        lock (_gate)
        {
            var vague = Math.Min(to, _lastOffsets.TryGetValue(hash, out var last) ? Math.Max(_floor, last + 1) : _floor);
            if (from < vague)
            {
                return (new OffsetRange(from, vague), vague - from > NearDistance);
            }

            for (from = Math.Max(from, _recent); from < to;)
            {
                var (number, index) = Math.DivRem(from, BlockLength);
                if (_blocks.TryGetValue(number, out var block) && !block.Section.MayHave(hash))
                {
                    from += _sectionLength - (from % _sectionLength);
                    continue;
                }

                var length = (int)Math.Min(BlockLength - index, to - from);
                var (start, end) = block?.FindRun(hash, (int)index, length) ?? (0, length);
                if (start >= 0)
                {
                    return (new OffsetRange(from + (ulong)start, from + (ulong)end), false);
                }

                from += (ulong)length;
            }

            return (new OffsetRange(to, to), false);
        }
    }

    /// <summary>Adds a block before or after all others.</summary>
    private KeyBlock AddBlock(ulong number)
    {
        var nearest = _blocks.Count > 0 && number < _blocks.Keys[0] ? 0 : _blocks.Count - 1;
        var isSameSection = nearest >= 0 && _blocks.Keys[nearest] * BlockLength / _sectionLength == number * BlockLength / _sectionLength;
        return _blocks[number] = new KeyBlock(isSameSection ? _blocks.Values[nearest].Section : new KeyFilter((int)_sectionLength));
    }

    private void MakeRoom()
    {
        if (HasRoom)
        {
            return;
        }

        Summarize(_blocks.Keys[0] * BlockLength, _blocks.Values[0].Hashes);
        _recent = (_blocks.Keys[0] + 1) * BlockLength;
        _blocks.RemoveAt(0);
        if (_lastOffsets.Count > keysMax)
        {
            _floor = _lastOffsets.Values.Order().ElementAt(_lastOffsets.Count / 4);
            foreach (var (hash, _) in _lastOffsets.Where(one => one.Value < _floor))
            {
                _lastOffsets.Remove(hash);
            }
        }
    }

    private void Summarize(ulong from, ReadOnlySpan<int> hashes)
    {
        for (var index = 0; index < hashes.Length; index++)
        {
            if (hashes[index] != Unknown)
            {
                _lastOffsets[hashes[index]] = Math.Max(_lastOffsets.GetValueOrDefault(hashes[index]), from + (ulong)index);
            }
        }
    }
}

/// <summary>The offsets from the first one on, and before the end.</summary>
internal readonly record struct OffsetRange(ulong First, ulong End);

namespace Chirps.Grains.EventStream;

/// <summary>Fills in the hashes of the keys from an offset on, and retries until that succeeds.</summary>
/// <returns>Whether all earlier messages have expired.</returns>
internal delegate Task<bool> ReadHashes(ulong from, Memory<int> hashes);

/// <summary>
/// Finds the messages of many keys with one pass over the part of a partition that its <see cref="KeyIndex"/> does not know. It reads backward and extends the index, so a search that comes later
/// joins the pass where it is. Thread-safe.
/// </summary>
internal sealed class SharedPass(KeyIndex index, ReadHashes read)
{
    private readonly Lock _gate = new();
    private readonly List<Search> _searches = [];
    private bool _isRunning;

    /// <summary>Returns the ranges that may have messages of a key, lowest on top, and the offset up to which there are no others.</summary>
    public Task<(Stack<OffsetRange> Ranges, ulong End)> FindAsync(int hash, ulong from, ulong to)
    {
        lock (_gate)
        {
            var (range, needsPass) = index.Find(hash, from, to);
            if (!needsPass)
            {
                return Task.FromResult((new Stack<OffsetRange>([range]), range.End));
            }

            _searches.Add(new Search(hash, range));
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(RunAsync);
            }

            return _searches[^1].Task;
        }
    }

    private async Task RunAsync()
    {
        try
        {
            var (buffer, present) = (new int[KeyIndex.BlockLength], new HashSet<int>());
            for (var position = ulong.MaxValue; NextBlock(position) is { } block; position = block.First)
            {
                var hashes = new ArraySegment<int>(buffer, 0, (int)(block.End - block.First));
                Array.Clear(buffer);
                var isOldest = await read(block.First, hashes);
                present.Clear();
                present.UnionWith(hashes);
                Apply(block, hashes, present, isOldest);
            }
        }
        catch (Exception exception)
        {
            lock (_gate)
            {
                _searches.ForEach(search => search.TrySetException(exception));
                _searches.Clear();
                _isRunning = false;
            }
        }
    }

    /// <summary>Continues downward, and then begins again for the searches that it had already passed.</summary>
    private OffsetRange? NextBlock(ulong position)
    {
        lock (_gate)
        {
            _isRunning = _searches.Count > 0;
            if (!_isRunning)
            {
                return null;
            }

            var end = _searches.Max(search => search.Rest.End <= position ? search.Rest.End : (ulong?)null) ?? _searches.Max(static search => search.Rest.End);
            return new OffsetRange(Math.Max((end - 1) / KeyIndex.BlockLength * KeyIndex.BlockLength, _searches.Min(static search => search.Rest.First)), end);
        }
    }

    private void Apply(OffsetRange block, ReadOnlySpan<int> hashes, HashSet<int> present, bool isOldest)
    {
        lock (_gate)
        {
            index.AddEarlier(block.First, hashes);
            var hasGap = present.Contains(KeyIndex.Unknown);
            foreach (var search in _searches)
            {
                if (search.Rest.End > block.First && search.Rest.End <= block.End)
                {
                    search.Take(block.First, hasGap || present.Contains(search.Hash) ? hashes[..(int)(search.Rest.End - block.First)] : [], hasGap, isOldest);
                }
            }

            _searches.RemoveAll(static search => search.Task.IsCompleted);
        }
    }

    private sealed class Search(int hash, OffsetRange wanted) : TaskCompletionSource<(Stack<OffsetRange> Ranges, ulong End)>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        /// <summary>Beyond this number, ranges are joined across longer distances.</summary>
        private const int RangesMax = 1024;

        private readonly Stack<OffsetRange> _found = new();
        private readonly ulong _end = wanted.End;
        private ulong _distance = KeyIndex.NearDistance;

        public int Hash => hash;

        public OffsetRange Rest { get; private set; } = wanted;

        public void Take(ulong from, ReadOnlySpan<int> hashes, bool hasGap, bool isOldest)
        {
            while ((hasGap ? hashes.LastIndexOfAny(hash, KeyIndex.Unknown) : hashes.LastIndexOf(hash)) is >= 0 and var at)
            {
                Add(new OffsetRange(from + (ulong)at, from + (ulong)at + 1));
                hashes = hashes[..at];
            }

            while (_found.Count > RangesMax)
            {
                var ranges = _found.Reverse().ToList();
                _found.Clear();
                _distance *= 2;
                ranges.ForEach(Add);
            }

            Rest = Rest with { End = from };
            if (isOldest && from > Rest.First)
            {
                Add(Rest); // its reader finds the gap
            }

            if (isOldest || from <= Rest.First)
            {
                SetResult((_found, _end));
            }
        }

        private void Add(OffsetRange range) => _found.Push(_found.TryPeek(out var higher) && higher.First - range.End < _distance ? range with { End = _found.Pop().End } : range);
    }
}

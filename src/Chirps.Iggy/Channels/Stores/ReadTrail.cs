namespace Chirps.Channels.Stores;

/// <summary>
/// Messages that a reader has seen, at distances that double with their age. After a store has lost its newest messages, the newest mark that it still has shows where to continue. The reader
/// then repeats about as many messages as were lost, or one batch. Thread-safe.
/// </summary>
internal sealed class ReadTrail
{
    /// <summary>Thinning leaves at most two marks for each power of two.</summary>
    private const int CountMax = 160;

    private readonly List<ReadMark> _marks = []; // ascending

    public ReadMark? Newest
    {
        get
        {
            lock (_marks)
            {
                return _marks.LastOrDefault();
            }
        }
    }

    public void Add(ReadMark mark)
    {
        lock (_marks)
        {
            var before = _marks.FindLastIndex(known => known.Offset <= mark.Offset);
            if (before < 0 || _marks[before].Offset != mark.Offset)
            {
                _marks.Insert(before + 1, mark);
            }

            if (_marks.Count > CountMax)
            {
                Thin();
            }
        }
    }

    public ReadMark[] ToArray()
    {
        lock (_marks)
        {
            return [.. _marks];
        }
    }

    public void Clear()
    {
        lock (_marks)
        {
            _marks.Clear();
        }
    }

    private void Thin()
    {
        var end = _marks[^1].Offset + 1;
        for (var index = _marks.Count - 2; index > 0; index--)
        {
            if ((end - _marks[index - 1].Offset) / 2 < end - _marks[index + 1].Offset)
            {
                _marks.RemoveAt(index);
            }
        }
    }
}

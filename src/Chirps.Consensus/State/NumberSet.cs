namespace Chirps.Consensus.State;

/// <summary>A set of numbers, stored as ranges. There are few of them, because almost all numbers up to the highest one are in the set.</summary>
internal sealed class NumberSet
{
    private readonly List<(long First, long Last)> _ranges = [];

    public IReadOnlyList<(long First, long Last)> Ranges => _ranges;

    public bool Contains(long number) => IndexOf(number) is >= 0 and var index && _ranges[index].Last >= number;

    public void Add(long number) => Add(number, number);

    /// <summary>Adds a range, which must not overlap existing ones unless it is a single number.</summary>
    public void Add(long first, long last)
    {
        var index = IndexOf(first);
        if (index >= 0 && _ranges[index].Last >= first)
        {
            return;
        }

        var joinsBefore = index >= 0 && _ranges[index].Last + 1 == first;
        var joinsAfter = index + 1 < _ranges.Count && _ranges[index + 1].First == last + 1;
        if (joinsBefore)
        {
            _ranges[index] = (_ranges[index].First, joinsAfter ? _ranges[index + 1].Last : last);
            if (joinsAfter)
            {
                _ranges.RemoveAt(index + 1);
            }
        }
        else if (joinsAfter)
        {
            _ranges[index + 1] = (first, _ranges[index + 1].Last);
        }
        else
        {
            _ranges.Insert(index + 1, (first, last));
        }
    }

    /// <summary>Returns the index of the last range that starts at or before a number; -1 if there is none.</summary>
    private int IndexOf(long number)
    {
        var (low, high) = (0, _ranges.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _ranges[middle].First > number ? (low, middle) : (middle + 1, high);
        }

        return low - 1;
    }
}

using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Chirps.Channels.Queuing;

/// <summary>The positions of all messages that have left the outbox, as ascending, separate ranges. The first one starts at 0. Immutable.</summary>
internal sealed class RemovedRanges
{
    private readonly (ulong From, ulong To)[] _ranges;

    private RemovedRanges((ulong From, ulong To)[] ranges) => _ranges = ranges;

    /// <summary>The position of the first message that is still in the outbox.</summary>
    public ulong Next => _ranges[0].To;

    /// <summary>Whether later messages have left the outbox before an earlier one.</summary>
    public bool IsBroken => _ranges.Length > 1;

    /// <summary>Creates a set of all positions before one.</summary>
    public static RemovedRanges Before(ulong next) => new([(0, next)]);

    /// <summary>Whether all messages of a range have left. <paramref name="to"/> is exclusive.</summary>
    public bool Contains(ulong from, ulong to)
    {
        var low = 0;
        for (var high = _ranges.Length; high - low > 1;)
        {
            var middle = low + ((high - low) / 2);
            (low, high) = _ranges[middle].From <= from ? (middle, high) : (low, middle);
        }

        return to <= _ranges[low].To;
    }

    /// <summary>Returns how many positions before the end of the log are not in the set.</summary>
    public ulong CountOthersBefore(ulong end) => _ranges.Aggregate(end, static (others, range) => others - (range.To - range.From));

    /// <summary>Returns a set with additional positions.</summary>
    /// <param name="more">The additional ranges in ascending order.</param>
    public RemovedRanges With(IReadOnlyList<(ulong From, ulong To)> more)
    {
        var merged = new List<(ulong From, ulong To)>(_ranges.Length + 1) { _ranges[0] };
        for (int mine = 1, other = 0; mine < _ranges.Length || other < more.Count;)
        {
            var isMine = other == more.Count || (mine < _ranges.Length && _ranges[mine].From <= more[other].From);
            var (from, to) = isMine ? _ranges[mine++] : more[other++];
            if (from <= merged[^1].To)
            {
                merged[^1] = (merged[^1].From, Math.Max(merged[^1].To, to));
            }
            else
            {
                merged.Add((from, to));
            }
        }

        return new RemovedRanges([.. merged]);
    }

    /// <summary>Returns the ranges after the first one as text for <see cref="TryParse"/>.</summary>
    public string TextBehindNext() => string.Join('\n', _ranges.Skip(1).Select(range => string.Create(CultureInfo.InvariantCulture, $"{range.From} {range.To}")));

    /// <summary>Parses ranges, which must be ascending and not empty.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out List<(ulong From, ulong To)>? ranges)
    {
        ranges = [];
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.Split(' ') is not [var first, var last]
                || !ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var from)
                || !ulong.TryParse(last, NumberStyles.None, CultureInfo.InvariantCulture, out var to)
                || from >= to
                || (ranges.Count > 0 && from <= ranges[^1].To))
            {
                ranges = null;
                return false;
            }

            ranges.Add((from, to));
        }

        return true;
    }
}

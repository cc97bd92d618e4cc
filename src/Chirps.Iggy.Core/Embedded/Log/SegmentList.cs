namespace Chirps.Iggy.Embedded.Log;

/// <summary>The segments of a log, and what its other files say about segments that are missing at its ends.</summary>
/// <remarks>A segment gets its index after the next one exists, and loses it before it is deleted. So an index proves two segments.</remarks>
internal sealed class SegmentList
{
    public SegmentList(DiskDirectory directory)
    {
        Bases = LogSegment.BasesIn(directory);
        MarkedEnd = CleanShutdownMarker.Read(directory);
        StartOffset = Bases.FirstOrDefault(MarkedEnd);
        StrayIndexes = LogSegment.IndexesIn(directory).FindAll(offset => Bases.Count == 0 || offset < Bases[0] || offset >= Bases[^1]);
    }

    /// <summary>The base offsets, ascending.</summary>
    public List<ulong> Bases { get; }

    /// <summary>The next offset at the last clean stop; 0 if unknown.</summary>
    public ulong MarkedEnd { get; }

    /// <summary>Where the log starts. Without files, offsets continue after the last clean stop: consumers would skip messages that start at 0 again.</summary>
    public ulong StartOffset { get; }

    /// <summary>The base offsets of the indexes that prove a missing segment, ascending.</summary>
    public List<ulong> StrayIndexes { get; }

    /// <summary>The offsets of missing segments before the first one. If all are missing, it is unknown where they began.</summary>
    public (ulong Offset, ulong NextOffset)? MissingStart
    {
        get
        {
            var first = Bases.Count == 0 ? 0 : StrayIndexes.FirstOrDefault(StartOffset);
            return first < StartOffset ? (first, StartOffset) : null;
        }
    }

    /// <summary>Whether a segment is missing after the last one.</summary>
    public bool LacksEnd => StrayIndexes.Exists(offset => offset >= StartOffset);
}

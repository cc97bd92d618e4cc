namespace Chirps.Iggy.Embedded.Log;

/// <summary>Determines the content of a segment by reading it, after a crash or if its index is missing.</summary>
internal sealed class SegmentScan
{
    private const int WindowBytes = 1024 * 1024;

    private readonly List<(long Position, ulong Offset, ulong NextOffset)> _damage = [];

    private SegmentScan(SparseIndex index) => Index = index;

    public SparseIndex Index { get; }

    public SegmentSummary Summary { get; private set; }

    /// <summary>Number of bytes after the last valid frame that are not known to have been confirmed. They must be truncated.</summary>
    public long TornBytes { get; private set; }

    /// <summary>Reads the last segment completely and classifies the damage at its end.</summary>
    /// <param name="file">The segment.</param>
    /// <param name="baseOffset">Its base offset.</param>
    /// <param name="durableOffset">All messages below this offset were on stable storage.</param>
    /// <param name="strideBytes">Distance between index entries, in bytes.</param>
    public static SegmentScan Last(IDataFile file, ulong baseOffset, ulong durableOffset, int strideBytes)
    {
        var scan = new SegmentScan(new SparseIndex(strideBytes));
        var witness = scan.Walk(file, baseOffset, file.Length, ulong.MaxValue, durableOffset, verify: true);

        // Unreadable data below the witness was stored once and is damaged. Unreadable data from there on was being written during the crash.
        var torn = scan._damage.FindIndex(place => place.Offset >= witness);
        if (torn < 0)
        {
            return scan;
        }

        var cut = scan._damage[torn].Position;
        // Scans again up to the cut, to exclude the gaps and index entries after it.
        var clean = new SegmentScan(new SparseIndex(strideBytes)) { TornBytes = file.Length - cut };
        clean.Walk(file, baseOffset, cut, ulong.MaxValue, durableOffset, verify: true);
        return clean;
    }

    /// <summary>Reads the frame headers of a closed segment.</summary>
    /// <param name="file">The segment.</param>
    /// <param name="baseOffset">Its base offset.</param>
    /// <param name="nextBase">Base offset of the following segment. Messages from this offset on are ignored.</param>
    /// <param name="strideBytes">Distance between index entries, in bytes.</param>
    /// <param name="verify">Whether to verify the messages too.</param>
    public static SegmentScan Followed(IDataFile file, ulong baseOffset, ulong nextBase, int strideBytes, bool verify = false)
    {
        var scan = new SegmentScan(new SparseIndex(strideBytes));
        scan.Walk(file, baseOffset, file.Length, nextBase, durableOffset: 0, verify);
        return scan;
    }

    /// <summary>Returns the ranges of confirmed messages that can no longer be read.</summary>
    /// <param name="end">The offset up to which the segment should have messages.</param>
    public IEnumerable<(ulong Offset, ulong NextOffset)> GapsBefore(ulong end)
    {
        var inner = _damage.Where(place => place.Position < Summary.EndPosition).Select(static place => (place.Offset, place.NextOffset));
        return inner.Append((Offset: Summary.NextOffset, NextOffset: end)).Where(static gap => gap.Offset < gap.NextOffset);
    }

    private ulong Walk(IDataFile file, ulong baseOffset, long end, ulong limit, ulong durableOffset, bool verify)
    {
        var witness = durableOffset;
        Summary = new SegmentSummary(baseOffset, 0, 0);
        using var walker = new FrameWalker(file, 0, end, baseOffset, WindowBytes);
        for (var step = walker.Next(); step != WalkStep.End && walker.Offset < limit; step = walker.Next())
        {
            if (step == WalkStep.Frame && verify && !walker.Header.Matches(walker.Body()))
            {
                walker.SkipDamagedBody();
                step = WalkStep.Damage;
            }

            if (step == WalkStep.Damage)
            {
                _damage.Add((walker.Position, walker.Offset, walker.NextOffset));
                continue;
            }

            var header = walker.Header;

            // When this frame was written, all messages below its durable offset had been synced.
            witness = Math.Max(witness, header.DurableOffset);
            Index.Add(new IndexEntry(header.BaseOffset, header.Timestamp, walker.Position));
            Summary = new SegmentSummary(header.NextOffset, walker.NextPosition, header.Timestamp);
        }

        return witness;
    }
}

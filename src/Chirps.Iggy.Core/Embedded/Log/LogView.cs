namespace Chirps.Iggy.Embedded.Log;

/// <summary>An immutable view of a log for readers. Every commit replaces it.</summary>
/// <param name="Segments">The segments, at least one, ascending. The last one is active.</param>
/// <param name="Last">The content of the last segment when the view was created.</param>
/// <param name="SealedBytes">Size of all segments except the last, in bytes.</param>
internal sealed record LogView(LogSegment[] Segments, SegmentSummary Last, long SealedBytes)
{
    /// <summary>Offset of the oldest message; in an empty log, of the next one.</summary>
    public ulong StartOffset => Segments[0].BaseOffset;

    /// <summary>Offset of the next message.</summary>
    public ulong NextOffset => Last.NextOffset;

    public long SizeBytes => SealedBytes + Last.EndPosition;

    public SegmentSummary SummaryOf(int index) => index == Segments.Length - 1 ? Last : Segments[index].Summary;

    /// <summary>Returns the index of the segment that contains an offset, or would contain it.</summary>
    public int SegmentOf(ulong offset)
    {
        var index = Segments.Length - 1;
        while (index > 0 && Segments[index].BaseOffset > offset)
        {
            index--;
        }

        return index;
    }
}

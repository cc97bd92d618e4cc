using System.Buffers;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>
/// A new segment with the content of older ones, without obsolete messages. Offsets do not change: an empty frame stands for the
/// removed messages.
/// </summary>
internal sealed class CompactedSegment(ulong baseOffset, IDataFile file, int strideBytes)
{
    private const int CopyBytes = 1024 * 1024;

    public SparseIndex Index { get; } = new(strideBytes);

    /// <summary>The content so far.</summary>
    public SegmentSummary Summary { get; private set; } = new(baseOffset, 0, 0);

    /// <summary>Adds the messages of the next segment that are not obsolete.</summary>
    /// <param name="source">The segment to read.</param>
    /// <param name="isGone">Whether all messages from the first offset up to the second one, exclusive, are obsolete.</param>
    public void Add(LogSegment source, Func<ulong, ulong, bool> isGone)
    {
        using var walker = new FrameWalker(source.File, 0, source.Summary.EndPosition, source.BaseOffset, CopyBytes);
        FrameHeader? gone = null;
        var copied = 0L;
        for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step == WalkStep.Frame && (walker.Header.IsEmpty || isGone(walker.Header.BaseOffset, walker.Header.NextOffset)))
            {
                Copy(source.File, copied, walker.Position);
                copied = walker.NextPosition;
                gone = walker.Header with { BodyBytes = 0, BaseOffset = gone?.BaseOffset ?? walker.Offset, Count = (gone?.Count ?? 0) + walker.Header.Count };
                continue;
            }

            // Damaged bytes are copied unchanged, so that readers still detect the damage.
            WriteEmpty(gone);
            gone = null;
            if (step == WalkStep.Frame)
            {
                Index.Add(new IndexEntry(walker.Header.BaseOffset, walker.Header.Timestamp, Summary.EndPosition + walker.Position - copied));
            }
        }

        Copy(source.File, copied, source.Summary.EndPosition);
        WriteEmpty(gone);
        Summary = Summary with { NextOffset = source.Summary.NextOffset, LastTimestamp = source.Summary.LastTimestamp };
    }

    private void WriteEmpty(FrameHeader? frame)
    {
        if (frame is { } header)
        {
            Span<byte> bytes = stackalloc byte[FrameHeader.Bytes];
            header.Write(bytes);
            Write(bytes);
        }
    }

    private void Copy(IDataFile source, long from, long to)
    {
        if (from == to)
        {
            return;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        try
        {
            while (from < to)
            {
                var read = source.Read(buffer.AsSpan(0, (int)Math.Min(buffer.Length, to - from)), from);
                if (read == 0)
                {
                    throw new EndOfStreamException("A segment is shorter than its confirmed content.");
                }

                Write(buffer.AsSpan(0, read));
                from += read;
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        file.Write(bytes, Summary.EndPosition);
        Summary = Summary with { EndPosition = Summary.EndPosition + bytes.Length };
    }
}

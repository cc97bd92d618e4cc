using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Reading, on the calling thread.</summary>
internal sealed partial class PartitionLog
{
    private const int ReadWindowBytes = 64 * 1024;

    /// <summary>Reads messages, starting at an offset.</summary>
    /// <param name="offset">The first offset to read. If older messages were deleted, reading starts at the oldest one.</param>
    /// <param name="count">Maximum number of messages.</param>
    /// <param name="bytesMax">Maximum number of bytes. The first message is read regardless of its size.</param>
    /// <param name="output">Receives the consecutive messages in stored form.</param>
    /// <returns>The range that was read; empty after the end of the log.</returns>
    /// <exception cref="LogCorruptException">The first requested message is damaged. Nothing was written to the output.</exception>
    /// <exception cref="ObjectDisposedException">The log is closed.</exception>
    public LogRead Read(ulong offset, uint count, int bytesMax, WireBuffer output) => Read(offset, count, bytesMax, ref output);

    /// <summary>Reads messages into any type of output.</summary>
    public LogRead Read<TOutput>(ulong offset, uint count, int bytesMax, ref TOutput output)
        where TOutput : IStoredOutput, allows ref struct
    {
        while (true)
        {
            // Uses one view for the whole read: the writer replaces it after each commit and may delete segments at any time.
            var view = _view;
            var result = default(LogRead);
            try
            {
                ReadFrom(view, Math.Max(offset, view.StartOffset), count, bytesMax, ref output, ref result);
                return result;
            }
            catch (LogCorruptException damage)
            {
                ReportDamage(damage.Offset, damage.NextOffset);
                throw;
            }
            catch (ObjectDisposedException) when (!ReferenceEquals(view.Segments, _view.Segments))
            {
                // A segment was deleted during the read. The messages read so far are valid.
                if (result.Count > 0)
                {
                    return result;
                }
            }
        }
    }

    /// <summary>Returns whether a message is certainly not from this log: its offset is unused, or has a message of another time.</summary>
    public bool Lacks(ulong offset, ulong timestamp)
    {
        var first = default(HeaderOutput);
        try
        {
            return offset >= NextOffset || (Read(offset, 1, 1, ref first).Count > 0 && first.Offset == offset && first.Timestamp != timestamp);
        }
        catch (LogCorruptException)
        {
            return false;
        }
    }

    /// <summary>Returns the offset of the first message stored at or after a point in time; the next offset if there is none.</summary>
    /// <param name="timestamp">Microseconds since 1970.</param>
    public ulong OffsetAt(ulong timestamp)
    {
        while (true)
        {
            var view = _view;
            try
            {
                return OffsetAt(view, timestamp);
            }
            catch (ObjectDisposedException) when (!ReferenceEquals(view.Segments, _view.Segments))
            {
            }
        }
    }

    private static void ReadFrom<TOutput>(LogView view, ulong offset, uint count, int bytesMax, ref TOutput output, ref LogRead result)
        where TOutput : IStoredOutput, allows ref struct
    {
        count = (uint)Math.Min(count, view.NextOffset - Math.Min(offset, view.NextOffset));
        var from = offset;
        var bytesLeft = bytesMax;
        for (var index = view.SegmentOf(offset); index < view.Segments.Length; index++)
        {
            var segment = view.Segments[index];
            if (from < segment.BaseOffset && !Refuse(result, from, segment.BaseOffset))
            {
                return;
            }

            if (!ReadSegment(segment, view.SummaryOf(index), ref from, count, ref bytesLeft, ref output, ref result))
            {
                return;
            }
        }
    }

    /// <returns>Whether the read continues.</returns>
    private static bool ReadSegment<TOutput>(LogSegment segment, SegmentSummary summary, ref ulong from, uint count, ref int bytesLeft, ref TOutput output, ref LogRead result)
        where TOutput : IStoredOutput, allows ref struct
    {
        if (from >= summary.NextOffset)
        {
            return true;
        }

        var entry = SparseIndex.AtOrBefore(segment.Index.Snapshot.Span, from) ?? new IndexEntry(segment.BaseOffset, 0, 0);
        using var walker = new FrameWalker(segment.File, entry.Position, summary.EndPosition, entry.Offset, ReadWindowBytes);
        for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step == WalkStep.Damage)
            {
                // If no other frame follows in the segment, the rest of it is lost.
                var resumed = walker.NextOffset > walker.Offset ? walker.NextOffset : summary.NextOffset;
                if (from < resumed)
                {
                    return Refuse(result, from, resumed);
                }
            }
            else if (walker.NextOffset > from && !ReadFrame(walker, ref from, count, ref bytesLeft, ref output, ref result))
            {
                return false;
            }
        }

        return from >= summary.NextOffset || Refuse(result, from, summary.NextOffset);
    }

    /// <returns>Whether the read continues.</returns>
    private static bool ReadFrame<TOutput>(FrameWalker walker, ref ulong from, uint count, ref int bytesLeft, ref TOutput output, ref LogRead result)
        where TOutput : IStoredOutput, allows ref struct
    {
        if (walker.Header.IsEmpty)
        {
            from = walker.Header.NextOffset;
            return true;
        }

        var rest = walker.Body();
        for (var offset = walker.Header.BaseOffset; offset < walker.Header.NextOffset; offset++)
        {
            if (!StoredMessage.TrySize(rest, out var size) || size > rest.Length)
            {
                return Refuse(result, from, walker.Header.NextOffset);
            }

            if (offset >= from)
            {
                if (result.Count >= count || (result.Count > 0 && size > bytesLeft))
                {
                    return false;
                }

                var message = rest[..size];
                if (StoredMessage.Offset(message) != offset || !StoredMessage.IsIntact(message))
                {
                    return Refuse(result, offset, walker.Header.NextOffset);
                }

                if (result.Count == 0)
                {
                    output.Expect((int)Math.Min(bytesLeft, (long)count * size));
                }

                output.Add(message);
                bytesLeft -= size;
                from = offset + 1;
                result = new LogRead(result.Count + 1, result.Count == 0 ? offset : result.FirstOffset, offset);
            }

            rest = rest[size..];
        }

        return true;
    }

    /// <summary>Ends a read before damage. Throws if nothing has been read yet.</summary>
    private static bool Refuse(LogRead result, ulong offset, ulong nextOffset)
        => result.Count > 0 ? false : throw new LogCorruptException(offset, nextOffset);

    private static ulong OffsetAt(LogView view, ulong timestamp)
    {
        for (var index = 0; index < view.Segments.Length; index++)
        {
            var segment = view.Segments[index];
            var summary = view.SummaryOf(index);
            if (summary.LastTimestamp < timestamp || summary.EndPosition == 0)
            {
                continue;
            }

            var entry = SparseIndex.BeforeInstant(segment.Index.Snapshot.Span, timestamp) ?? new IndexEntry(segment.BaseOffset, 0, 0);
            using var walker = new FrameWalker(segment.File, entry.Position, summary.EndPosition, entry.Offset, ReadWindowBytes);
            for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
            {
                if (step == WalkStep.Frame && walker.Header.Timestamp >= timestamp)
                {
                    return walker.Header.BaseOffset;
                }
            }
        }

        return view.NextOffset;
    }

    /// <summary>Loads the ids of the newest stored messages for deduplication.</summary>
    private void LoadRecentIds()
    {
        var view = _view;
        var from = view.NextOffset - Math.Min(view.NextOffset, (ulong)_recent.Window);
        for (var index = view.SegmentOf(from); index < view.Segments.Length && _recent.Window > 0; index++)
        {
            var segment = view.Segments[index];
            var summary = view.SummaryOf(index);
            var entry = SparseIndex.AtOrBefore(segment.Index.Snapshot.Span, from) ?? new IndexEntry(segment.BaseOffset, 0, 0);
            using var walker = new FrameWalker(segment.File, entry.Position, summary.EndPosition, entry.Offset, CopyBytes);
            for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
            {
                if (step == WalkStep.Frame && walker.Header.NextOffset > from)
                {
                    LoadRecentIds(walker.Header.BaseOffset, walker.Body());
                }
            }
        }
    }

    private void LoadRecentIds(ulong baseOffset, ReadOnlySpan<byte> body)
    {
        var offset = baseOffset;
        for (var rest = body; StoredMessage.TrySize(rest, out var size) && size <= rest.Length; rest = rest[size..])
        {
            if (StoredMessage.IsRepeatable(rest[..size]))
            {
                _recent.Add(StoredMessage.Id(rest), offset);
            }

            offset++;
        }
    }

    /// <summary>Keeps only the offset and the time of the last message.</summary>
    private struct HeaderOutput : IStoredOutput
    {
        public ulong Offset { get; private set; }

        public ulong Timestamp { get; private set; }

        public readonly void Expect(int bytes)
        {
        }

        public void Add(ReadOnlySpan<byte> message) => (Offset, Timestamp) = (StoredMessage.Offset(message), StoredMessage.Timestamp(message));
    }
}

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Reclaims the disk space of obsolete messages between others.</summary>
internal sealed partial class PartitionLog
{
    private const string CompactedName = "compacted.new";

    /// <summary>Maximum number of segments that one step reads and combines into one. Appends wait during a step.</summary>
    private const int CompactedAtOnce = 8;

    /// <summary>Rewrites the closed segments without obsolete messages, and combines those that have become small. The active segment is not changed.</summary>
    /// <param name="isGone">Whether all messages from the first offset up to the second one, exclusive, are obsolete.</param>
    /// <exception cref="IOException">The disk is full or failed. No message is lost.</exception>
    /// <exception cref="ObjectDisposedException">The log is closed.</exception>
    public async Task CompactAsync(Func<ulong, ulong, bool> isGone)
    {
        // Writes one segment at a time, so that appends do not wait for all of them. Ignores segments that are closed meanwhile, so that the loop ends.
        var end = _view.Segments[^1].BaseOffset;
        for (var from = 0ul; from < end;)
        {
            from = await RunBetweenCommits(() => Compact(from, end, isGone)).ConfigureAwait(false);
        }
    }

    /// <returns>The base offset of the segment to continue with.</returns>
    private ulong Compact(ulong from, ulong end, Func<ulong, ulong, bool> isGone)
    {
        var segments = _view.Segments;
        var first = Array.FindIndex(segments, segment => segment.BaseOffset >= from);
        if (first < 0 || first == segments.Length - 1 || segments[first].BaseOffset >= end)
        {
            return end;
        }

        _directory.Delete(CompactedName);
        var file = _directory.Create(CompactedName);
        var next = first;
        try
        {
            var compacted = new CompactedSegment(segments[first].BaseOffset, file, Settings.IndexStrideBytes);
            do
            {
                compacted.Add(segments[next++], isGone);
            }
            while (next < Math.Min(first + CompactedAtOnce, segments.Length - 1) && segments[next].BaseOffset < end
                && segments[next].BaseOffset == compacted.Summary.NextOffset && compacted.Summary.EndPosition <= Settings.SegmentBytes / 2);

            if (next == first + 1 && compacted.Summary.EndPosition >= segments[first].Summary.EndPosition)
            {
                file.Dispose();
                _directory.Delete(CompactedName);
                return segments[next].BaseOffset;
            }

            // The old index is deleted and the deletion synced first: an index must never exist beside a file that it does not match.
            file.Sync();
            _directory.Delete(LogSegment.IndexNameOf(segments[first].BaseOffset));
            _directory.Sync();
            _directory.Rename(CompactedName, LogSegment.NameOf(segments[first].BaseOffset));
            _directory.Sync();
            Replace(first, next, new LogSegment(segments[first].BaseOffset, file, compacted.Index, compacted.Summary));
        }
        catch
        {
            file.Dispose();
            _directory.Delete(CompactedName);
            throw;
        }

        RemoveBetween(segments[first].BaseOffset, segments[next].BaseOffset);
        return segments[next].BaseOffset;
    }

    /// <summary>Replaces several segments in the view with one.</summary>
    private void Replace(int first, int next, LogSegment compacted)
    {
        var view = _view;
        var replaced = view.Segments[first..next];
        LogRecovery.WriteIndex(_directory, compacted);
        _view = new LogView(
            [.. view.Segments[..first], compacted, .. view.Segments[next..]], view.Last, view.SealedBytes + compacted.Summary.EndPosition - replaced.Sum(segment => segment.Summary.EndPosition));
        foreach (var segment in replaced)
        {
            _unsynced.Remove(segment);
            segment.Dispose();
        }
    }

    /// <summary>Deletes the files of segments whose messages are now in the segment before them.</summary>
    /// <remarks>
    /// Deletes in ascending order: a segment is read up to the start of the next file, so a crash in between leaves no gap. The
    /// files are listed from the directory, because an earlier attempt may have failed here.
    /// </remarks>
    private void RemoveBetween(ulong first, ulong next)
    {
        foreach (var baseOffset in LogSegment.BasesIn(_directory).Where(offset => offset > first && offset < next))
        {
            Delete(baseOffset);
        }
    }
}

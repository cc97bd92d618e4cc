namespace Chirps.Iggy.Embedded.Log;

/// <summary>Handling of disk failures.</summary>
internal sealed partial class PartitionLog
{
    private const int CopyBytes = 1024 * 1024;
    private const string RescueName = "rescue.new";

    // The ends of the damaged ranges that were logged. Guarded by _gate.
    private readonly HashSet<ulong> _reported = [];

    // Whether a failure was logged since the last successful commit.
    private bool _isFailing;

    /// <summary>Returns the files that the log must have now.</summary>
    public LogInventory Inventory()
    {
        var view = _view;
        var segments = view.Segments.Select((segment, index) => (Path: _directory.PathOf(LogSegment.NameOf(segment.BaseOffset)), Bytes: view.SummaryOf(index).EndPosition));
        return new LogInventory(view.NextOffset, [.. segments.Where(static segment => segment.Bytes > 0)]);
    }

    /// <summary>Returns the paths of the segments that another program has deleted or cut.</summary>
    public string[] FindLost()
    {
        // Retention removes a segment from the view before it deletes the file, so the second look excludes those.
        var lost = Inventory().FindLost();
        return lost.Length == 0 ? lost : [.. lost.Intersect(Inventory().FindLost())];
    }

    private void ReportDamage(ulong offset, ulong nextOffset)
    {
        bool isNew;
        lock (_gate)
        {
            isNew = _reported.Add(nextOffset);
        }

        if (isNew)
        {
            LogDamaged(_log, _directory.FullPath, offset, nextOffset);
        }
    }

    /// <summary>An exception that is not the disk's would end the process on a committer thread. It fails the appends that have no result yet.</summary>
    private void CommitGuarded(List<AppendRequest> group)
    {
        try
        {
            Commit(group);
        }
        catch (Exception exception)
        {
            Refuse(group, exception);
        }
    }

    /// <summary>Fails the requests of a commit. Earlier confirmations remain valid.</summary>
    private void Refuse(List<AppendRequest> part, Exception failure)
    {
        if (failure is DiskFullException && !_isFull)
        {
            _isFull = true;
            LogFull(_log);
        }
        else if (failure is not DiskFullException && !_isFailing)
        {
            _isFailing = true;
            LogNotWritten(_log, _directory.FullPath, failure);
        }

        // After a failed sync or truncation, the messages may still be in the file.
        Exception refusal = failure is DiskFullException && !_hasFailed
            ? new DiskFullException(failure)
            : new LogFailedException("The messages could not be written to stable storage.", failure);
        End(part, refusal);
    }

    /// <summary>Truncates what a failed write left after the last valid frame.</summary>
    private void CutBack(Exception failure)
    {
        if (_hasFailed)
        {
            return;
        }

        try
        {
            if (_active.File.Length > _view.Last.EndPosition)
            {
                _active.File.Truncate(_view.Last.EndPosition);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            GiveUpSegment(failure);
        }
    }

    /// <summary>
    /// Abandons the active segment after a failed sync. The operating system may have dropped the data and report success for the
    /// next sync, so this file is never synced again: the next append starts a new segment. Data that was not confirmed is also
    /// truncated, so that a restarted process does not find it in the cache of the operating system and take it for stored.
    /// </summary>
    private void GiveUpSegment(Exception failure)
    {
        (_hasFailed, _isFailing) = (true, true);
        LogFailed(_log, failure);
        if (_durable.EndPosition != _view.Last.EndPosition)
        {
            return;
        }

        try
        {
            _active.File.Truncate(_durable.EndPosition);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotCut(_log, exception);
        }
    }

    /// <summary>
    /// Starts a new segment at the point up to which data is known to be on stable storage. Data confirmed after that point is
    /// verified and copied; there is none if appends wait for a sync.
    /// </summary>
    private void Rescue()
    {
        var start = _durable.EndPosition;
        var baseOffset = Math.Max(_durable.NextOffset, _active.BaseOffset);
        var end = _view.Last.EndPosition;
        var (index, summary) = Verify(start, end, baseOffset);
        _directory.Delete(RescueName);
        var file = _directory.Create(RescueName);
        try
        {
            Copy(_active.File, start, end, file);
            file.Sync();
            _directory.Rename(RescueName, LogSegment.NameOf(baseOffset));
            _directory.Sync();
        }
        catch
        {
            file.Dispose();
            throw;
        }

        var old = _active;
        _active = new LogSegment(baseOffset, file, index, summary);
        if (start == 0)
        {
            _view = _view with { Segments = [.. _view.Segments[..^1], _active], Last = summary };
            old.Dispose();
        }
        else
        {
            old.Index.CutTo(start);
            old.Summary = _durable;
            LogRecovery.WriteIndex(_directory, old);
            _view = new LogView([.. _view.Segments, _active], summary, _view.SealedBytes + start);
        }

        _durable = summary;
        _hasFailed = false;
    }

    private (SparseIndex Index, SegmentSummary Summary) Verify(long start, long end, ulong baseOffset)
    {
        var index = new SparseIndex(Settings.IndexStrideBytes);
        var summary = new SegmentSummary(baseOffset, 0, 0);
        using var walker = new FrameWalker(_active.File, start, end, baseOffset, CopyBytes);
        for (var step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step == WalkStep.Damage || !walker.Header.Matches(walker.Body()))
            {
                throw new LogCorruptException(walker.Offset, walker.NextOffset);
            }

            index.Add(new IndexEntry(walker.Header.BaseOffset, walker.Header.Timestamp, walker.Position - start));
            summary = new SegmentSummary(walker.NextOffset, walker.NextPosition - start, walker.Header.Timestamp);
        }

        return (index, summary);
    }

    private static void Copy(IDataFile from, long start, long end, DiskFile to)
    {
        var buffer = GC.AllocateUninitializedArray<byte>(CopyBytes);
        for (var position = start; position < end;)
        {
            var read = from.Read(buffer.AsSpan(0, (int)Math.Min(CopyBytes, end - position)), position);
            if (read == 0)
            {
                throw new EndOfStreamException("A segment is shorter than its confirmed content.");
            }

            to.Write(buffer.AsSpan(0, read), position - start);
            position += read;
        }
    }
}

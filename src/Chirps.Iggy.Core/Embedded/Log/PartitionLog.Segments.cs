using System.Diagnostics;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Creating, closing and deleting segments.</summary>
internal sealed partial class PartitionLog
{
    /// <summary>Deletes the oldest whole segments that exceed the retention limits.</summary>
    /// <param name="now">The current time for retention.</param>
    /// <returns>The number of segments deleted.</returns>
    public Task<int> TrimAsync(RetentionTime now) => RunBetweenCommits(() =>
    {
        if (now.IsCertain && _lastTimestamp > now.Microseconds + (ulong)RetentionTime.StepMin.TotalMicroseconds)
        {
            RestartRetention(now.Microseconds);
        }

        var end = Settings.AgesOnlyInUse ? Math.Min(now.Microseconds, _lastTimestamp) : now.Microseconds;
        var limit = end - Math.Min(end, Settings.ExpiryMicroseconds);

        // Only closed segments are deleted, so an active one whose messages have all expired is closed first.
        if (_view.Last.EndPosition > 0 && _view.Last.LastTimestamp < limit)
        {
            Roll();
        }

        var size = (ulong)_view.SizeBytes;
        return RemoveWhile(segment =>
        {
            var expired = segment.Summary.LastTimestamp < limit;
            if (!expired && size <= Settings.SizeBytesMax)
            {
                return false;
            }

            size -= (ulong)segment.Summary.EndPosition;
            return true;
        });
    });

    /// <summary>Deletes the oldest segments, except the active one.</summary>
    public Task<int> RemoveSegmentsAsync(uint count) => RunBetweenCommits(() =>
    {
        var left = count;
        return RemoveWhile(_ => left-- > 0);
    });

    /// <summary>Deletes the segments whose messages are all below an offset, except the active one.</summary>
    public Task<int> RemoveBeforeAsync(ulong offset) => RunBetweenCommits(() => RemoveWhile(segment => segment.Summary.NextOffset <= offset));

    /// <summary>Replaces all messages with a shorter equivalent.</summary>
    /// <param name="summarize">Creates the replacement, which is stored as one unit. Called when all earlier appends are stored and no later one is.</param>
    /// <exception cref="IOException">The disk is full or failed. All messages are still there.</exception>
    public Task ReplaceAsync(Func<(byte[] Messages, int Count)> summarize) => RunBetweenCommits(() =>
    {
        // The replacement gets its own segment, so that all earlier segments can be deleted.
        Roll();
        var (messages, count) = summarize();
        if (count > 0)
        {
            var request = new AppendRequest(messages, count) { RunsInline = true };
            Commit([request]);
            request.Completion.Task.GetAwaiter().GetResult();
        }

        SyncActive();
        return RemoveWhile(_ => true);
    });

    /// <summary>
    /// Corrects the log after the clock was ahead. Timestamps never decrease, so all later messages also got timestamps in the
    /// future. They now count as stored at the current time, also after a restart, and new messages get the right time again.
    /// </summary>
    private void RestartRetention(ulong now)
    {
        Roll();
        SyncActive();
        _view = _view with { Segments = [.. _view.Segments.Select(segment => segment.Summary.LastTimestamp > now ? StoredAt(segment, now) : segment)] };
        _lastTimestamp = now;
        LogClockWasAhead(_log);
    }

    private LogSegment StoredAt(LogSegment segment, ulong timestamp)
    {
        var corrected = new LogSegment(segment.BaseOffset, segment.File, segment.Index, segment.Summary with { LastTimestamp = timestamp });
        LogRecovery.WriteIndex(_directory, corrected);
        return corrected;
    }

    /// <summary>Closes the active segment and starts the next one, unless the active one is empty.</summary>
    private void Roll()
    {
        if (Settings.Durability != Durability.None || _hasFailed)
        {
            SyncActive();
        }

        var last = _view.Last;
        if (last.EndPosition == 0)
        {
            return;
        }

        // Creates the new file first: if the disk is full, nothing has changed.
        var created = CreateNext(last.NextOffset);
        var old = _active;
        old.Summary = last;
        LogRecovery.WriteIndex(_directory, old);
        if (_durable.EndPosition < last.EndPosition)
        {
            _unsynced.Add(old);
        }

        Begin(created, _view.Segments, _view.SealedBytes + last.EndPosition);

        // The new file is empty. Closing the old one does not change up to which offset data is on stable storage.
        _durable = new SegmentSummary(Math.Min(_durable.NextOffset, last.NextOffset), 0, 0);
    }

    private LogSegment CreateNext(ulong baseOffset)
    {
        try
        {
            return LogRecovery.Create(_directory, baseOffset, Settings.IndexStrideBytes);
        }
        catch (IOException exception) when (exception is not DiskFullException)
        {
            // The new file may exist after a power failure, and would hide whatever the active one gets from now on.
            GiveUpSegment(exception);
            throw;
        }
    }

    private void Begin(LogSegment created, LogSegment[] before, long bytesBefore)
    {
        _active = created;
        _view = new LogView([.. before, created], created.Summary, bytesBefore);
    }

    private int RemoveWhile(Func<LogSegment, bool> condition)
    {
        var segments = _view.Segments;
        var count = 0;
        while (count < segments.Length - 1 && condition(segments[count]))
        {
            count++;
        }

        if (count == 0)
        {
            return 0;
        }

        var removed = segments[..count];
        // Removed from the view first, so that no new reader starts in a file that is about to be deleted.
        _view = new LogView(segments[count..], _view.Last, _view.SealedBytes - removed.Sum(segment => segment.Summary.EndPosition));
        foreach (var segment in removed)
        {
            _unsynced.Remove(segment);
            segment.Dispose();
        }

        // The files are listed from the directory, because an earlier attempt may have failed here.
        LogSegment.BasesIn(_directory).FindAll(offset => offset < _view.StartOffset).ForEach(Delete);
        return count;
    }

    /// <summary>Deletes the files of a segment and syncs the deletion before the next one, so that a crash leaves no gap.</summary>
    private void Delete(ulong baseOffset)
    {
        // An index without its segment would report a loss: see SegmentList.
        _directory.Delete(LogSegment.IndexNameOf(baseOffset));
        _directory.Sync();
        _directory.Delete(LogSegment.NameOf(baseOffset));
        _directory.Sync();
    }

    /// <summary>Syncs everything confirmed so far to stable storage.</summary>
    private void SyncActive()
    {
        if (_hasFailed)
        {
            Rescue();
        }

        if (_durable.EndPosition == _view.Last.EndPosition && _unsynced.Count == 0)
        {
            return;
        }

        try
        {
            Sync(_view.Last);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            GiveUpSegment(exception);
            throw new LogFailedException("The messages could not be written to stable storage.", exception);
        }
    }

    private void Sync(SegmentSummary reached)
    {
        // Older segments first, so that a crash in between leaves no gap.
        while (_unsynced.Count > 0)
        {
            Sync(_unsynced[0].File);
            _unsynced.RemoveAt(0);
        }

        Sync(_active.File);
        _durable = reached;
    }

    private void Sync(IDataFile file)
    {
        var start = Stopwatch.GetTimestamp();
        file.Sync();
        _committer.Counters.Synced(Stopwatch.GetElapsedTime(start));
    }

    private void Close()
    {
        try
        {
            CommitRest();
            SyncActive();
            CleanShutdownMarker.Write(_directory, _view.NextOffset, _view.Last.EndPosition);
        }
        finally
        {
            foreach (var segment in _view.Segments)
            {
                segment.Dispose();
            }
        }
    }

    private void CommitRest()
    {
        for (var group = TakeRest(); group.Count > 0; group = TakeRest())
        {
            Commit(group);
        }
    }

    private List<AppendRequest> TakeRest()
    {
        lock (_gate)
        {
            return TakeGroup();
        }
    }
}

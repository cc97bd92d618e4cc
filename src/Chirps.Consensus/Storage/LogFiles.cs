using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Storage;

/// <summary>Tracks what the files of a log contain, and decides when a file can be removed. Does no I/O.</summary>
internal sealed class LogFiles
{
    private readonly Queue<LogSegment> _old = [];
    private readonly SortedDictionary<ulong, (HardState Hard, SnapshotPoint Snapshot)> _groups = [];

    /// <summary>Creates the state from the files that were read.</summary>
    /// <param name="segments">The files, oldest first; at least one.</param>
    /// <param name="images">The stored state of each group.</param>
    public LogFiles(IReadOnlyList<LogSegment> segments, SortedDictionary<ulong, GroupImage> images)
    {
        foreach (var segment in segments.SkipLast(1))
        {
            _old.Enqueue(segment);
        }

        Newest = segments[^1];
        foreach (var (group, image) in images)
        {
            _groups[group] = (image.Hard, image.Snapshot);
        }
    }

    /// <summary>The file that is written to.</summary>
    public LogSegment Newest { get; private set; }

    public LogSegment Oldest => _old.TryPeek(out var oldest) ? oldest : Newest;

    public int Count => _old.Count + 1;

    /// <summary>The group whose entries prevent the oldest file from being removed; 0 if there is none.</summary>
    public ulong BlockingGroup => _old.TryPeek(out var oldest)
        ? oldest.Last.Where(one => one.Value > _groups[one.Key].Snapshot.Index).Select(one => one.Key).FirstOrDefault()
        : 0;

    /// <summary>Records that a request is written to the newest file.</summary>
    public void RecordWrite(ulong group, PersistRequest request)
    {
        var (hard, snapshot) = _groups.TryGetValue(group, out var known) ? known : (default, SnapshotPoint.Empty);
        _groups[group] = (request.Hard ?? hard, request.Snapshot ?? snapshot);
        if (request.HasAllEntries)
        {
            foreach (var segment in _old)
            {
                segment.Last.Remove(group);
            }
        }

        if (request.Entries.Count > 0)
        {
            Newest.RecordEntry(group, request.Entries[^1].Index);
        }
    }

    /// <summary>Records that a new file was started. The states must be written to it and be on stable storage before an older file is removed.</summary>
    public void Begin(LogSegment next)
    {
        _old.Enqueue(Newest);
        Newest = next;
    }

    /// <summary>Writes the term, the vote and the snapshot of every group, so that the file does not depend on older ones for them.</summary>
    public void WriteStates(FieldWriter writer)
    {
        foreach (var (group, (hard, snapshot)) in _groups)
        {
            LogRecords.Write(writer, group, new PersistRequest { Hard = hard, Snapshot = snapshot, KeepsEntries = true });
        }
    }

    /// <summary>Removes the oldest file from the list if stored snapshots cover everything in it.</summary>
    public bool TryTakeCovered(out LogSegment segment)
    {
        segment = Newest;
        return BlockingGroup == 0 && _old.TryDequeue(out segment!);
    }
}

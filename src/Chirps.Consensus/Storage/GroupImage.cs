using Chirps.Consensus.Raft;

namespace Chirps.Consensus.Storage;

/// <summary>The stored state of one group, collected from the records of the log.</summary>
/// <remarks>The oldest files are removed when snapshots cover them. So the first records can be entries whose predecessors are missing, and whose snapshot follows later.</remarks>
internal sealed class GroupImage
{
    private readonly List<LogEntry> _entries = [];
    private bool _isPinned;

    public HardState Hard { get; set; }

    public SnapshotPoint Snapshot { get; private set; } = SnapshotPoint.Empty;

    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <summary>Whether entries are missing that no snapshot contains.</summary>
    public bool HasGap => First != Snapshot.Index + 1;

    private ulong First => _entries.Count == 0 ? Snapshot.Index + 1 : _entries[0].Index;

    private ulong Next => _entries.Count == 0 ? Snapshot.Index + 1 : _entries[^1].Index + 1;

    /// <summary>Returns an image for a damaged log. It keeps the entries that follow one snapshot without a gap, and ignores other snapshots.</summary>
    public static GroupImage PinnedTo(ulong snapshot) => new() { _isPinned = true, Snapshot = new SnapshotPoint(snapshot, 0, Configuration.None) };

    /// <summary>Adds an entry, which replaces all entries from its index on.</summary>
    public void Take(in LogEntry entry)
    {
        if (entry.Index <= Snapshot.Index)
        {
            _entries.Clear();
            return; // the snapshot was stored earlier and contains it
        }

        if (_isPinned && entry.Index > Next)
        {
            return;
        }

        if (entry.Index < First || entry.Index > Next)
        {
            _entries.Clear();
        }
        else
        {
            _entries.RemoveRange((int)(entry.Index - First), (int)(Next - entry.Index));
        }

        _entries.Add(entry);
    }

    /// <summary>Adds a snapshot, which replaces the entries up to its index.</summary>
    /// <param name="point">The snapshot.</param>
    /// <param name="keepsEntries">
    /// Whether later entries remain. That cannot be determined here: the entry at the snapshot's index, which shows whether they continue it, may have been in a file that was removed.
    /// </param>
    public void Take(SnapshotPoint point, bool keepsEntries)
    {
        if (point.Index < Snapshot.Index || (_isPinned && point.Index > Snapshot.Index))
        {
            return;
        }

        _entries.RemoveAll(entry => !keepsEntries || entry.Index <= point.Index);
        Snapshot = point;
    }

    /// <summary>Creates the in-memory log.</summary>
    /// <param name="initial">The voters of a group that has no snapshot yet.</param>
    /// <exception cref="InvalidDataException">Entries are missing that no snapshot contains.</exception>
    public RaftLog ToLog(Configuration initial)
    {
        if (HasGap)
        {
            throw new InvalidDataException($"The log starts at entry {First}, but the snapshot ends at {Snapshot.Index}. Entries are missing.");
        }

        return new RaftLog(Snapshot.Index == 0 ? new SnapshotPoint(0, 0, initial) : Snapshot, _entries);
    }
}

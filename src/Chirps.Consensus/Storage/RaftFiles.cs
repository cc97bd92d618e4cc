namespace Chirps.Consensus.Storage;

/// <summary>Verifies the log and the snapshots in the data directory of a Raft node, whatever its state is. Changes nothing.</summary>
internal sealed class RaftFiles
{
    private const string OfUser = $"RaftNode throws InvalidDataException. {FileDamage.Advice}";

    private readonly string _directory;
    private readonly StoredLog? _log;
    private readonly List<FileDamage> _damage;

    public RaftFiles(string directory)
    {
        _directory = directory;
        try
        {
            var images = new SortedDictionary<ulong, GroupImage>();
            _log = new StoredLog(StoredLog.DirectoryIn(directory), images);
            var damage = _log.Damage ?? FindLostLog(directory);
            _damage = damage is null ? [.. images.Select(image => CheckGroup(image.Key, image.Value)).OfType<FileDamage>()] : [damage];
        }
        catch (IOException exception) when (CheckedFile.MeansLoss(exception))
        {
            _damage = [new FileDamage(directory, exception.Message)];
        }
    }

    public IReadOnlyList<FileDamage> Damage => _damage;

    public bool HasLog => _log is not { Segments.Count: 0 };

    /// <summary>Whether a replica has stored anything.</summary>
    public bool HasData => _damage.Count > 0 || _log?.NextBatch > 1;

    /// <summary>Whether the log was not closed. One of 0.4.0 has no mark, and shows that only by an incomplete write.</summary>
    public bool WasInterrupted => _log is { TornBytes: > 0 } || (_log?.Mark is not { IsClosed: true } && File.Exists(MarkIn(_directory)));

    /// <summary>Returns whether a directory looks like the data directory of a Raft node.</summary>
    public static bool IsStore(string directory) => Directory.Exists(SnapshotFile.DirectoryIn(directory, 1)) || LogMark.Read(StoredLog.DirectoryIn(directory)) is not null;

    /// <summary>Checks the files of an application's own Raft node.</summary>
    public static IEnumerable<FileFinding> Check(string directory) => new RaftFiles(directory).Findings(FileVerdict.Blocked, OfUser);

    /// <summary>Returns the damage if there are snapshots but no log, which always exists before them.</summary>
    public static FileDamage? FindLostLog(string directory)
    {
        var log = StoredLog.DirectoryIn(directory);
        return !LogSegment.All(log).Any() && SnapshotFile.All(SnapshotFile.RootIn(directory)).Length > 0 ? FileDamage.Missing(log) : null;
    }

    /// <summary>Returns a finding for each file. The verdict and the action apply to damage.</summary>
    public IEnumerable<FileFinding> Findings(FileVerdict verdict, string atStart)
    {
        var findings = _damage.ConvertAll(damage => new FileFinding(damage.Path, verdict, damage.Problem, atStart));
        if (_log is null)
        {
            return findings;
        }

        if (_log is { Damage: null, TornBytes: > 0 })
        {
            findings.Add(new FileFinding(_log.Segments[^1].Path, FileVerdict.Repairable, $"it ends with {_log.TornBytes} bytes of an incomplete write", "The node removes them"));
        }

        var mark = MarkIn(_directory);
        if (File.Exists(mark))
        {
            findings.Add(_log.Mark is null ? new FileFinding(mark, FileVerdict.Repairable, "its checksum is wrong", "The node writes it again") : FileFinding.Intact(mark));
        }

        // The log is not read beyond its first damage.
        findings.AddRange(_log.Verified.Select(FileFinding.Intact));
        foreach (var snapshot in SnapshotFile.All(SnapshotFile.RootIn(_directory)))
        {
            var damage = SnapshotFile.Verify(snapshot);
            findings.Add(damage is null ? FileFinding.Intact(snapshot) : new FileFinding(snapshot, FileVerdict.Repairable, damage.Problem, "The node does not use it"));
        }

        return findings.DistinctBy(static finding => finding.Path);
    }

    private static string MarkIn(string directory) => LogMark.PathIn(StoredLog.DirectoryIn(directory));

    private FileDamage? CheckGroup(ulong group, GroupImage image)
    {
        if (image.HasGap)
        {
            return new FileDamage(StoredLog.DirectoryIn(_directory), $"the entries of group {group} after entry {image.Snapshot.Index} are missing");
        }

        return image.Snapshot.Index == 0 ? null : SnapshotFile.Verify(SnapshotFile.PathOf(SnapshotFile.DirectoryIn(_directory, group), image.Snapshot.Index));
    }
}

using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Consensus.Storage;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>What is readable in the damaged files of a voter: the newest intact snapshot, and the entries that follow it without a gap.</summary>
/// <param name="State">The state after these entries.</param>
/// <param name="End">The last of them. The term is 0 if it is unknown.</param>
internal sealed record Salvage(ConsensusState State, LogEndReply End)
{
    /// <summary>Changes nothing.</summary>
    public static Salvage Read(string directory)
    {
        var snapshots = SnapshotFile.All(SnapshotFile.DirectoryIn(directory, RunningReplica.Group));
        var start = snapshots.Select(static path => TryRead(path, ReadSnapshot)).FirstOrDefault(static one => one is not null) ?? new Salvage(new ConsensusState(), new LogEndReply(0, 0));
        var image = GroupImage.PinnedTo(start.End.Index);
        var replay = new LogReplay(new() { [RunningReplica.Group] = image });
        foreach (var segment in LogSegment.All(StoredLog.DirectoryIn(directory)))
        {
            _ = TryRead(segment.Path, path =>
            {
                using var file = File.OpenRead(path);
                replay.ReadAroundDamage(segment, file);
                return replay;
            });
        }

        foreach (var entry in image.Entries.Where(static entry => entry.Kind == EntryKind.Command))
        {
            start.State.Apply(entry.Data);
        }

        var log = image.ToLog(Configuration.None);
        return start with { End = new LogEndReply(log.LastTerm, log.Last) };
    }

    /// <summary>Replaces the log and the snapshots by this state, and moves them to another directory. After a crash, <see cref="Read"/> returns the same state.</summary>
    public void Install(string directory, string aside)
    {
        var (log, snapshots) = (StoredLog.DirectoryIn(directory), SnapshotFile.DirectoryIn(directory, RunningReplica.Group));
        if (End.Index > 0)
        {
            new SnapshotFiles<ConsensusState>(snapshots).Write(End.Index, State);
        }

        DiskSync.MakeDirectory(aside);
        foreach (var other in SnapshotFile.All(snapshots).Where(path => SnapshotFile.IndexOf(path) != End.Index))
        {
            FileSystem.Move(other, Path.Combine(aside, Path.GetFileName(other)));
            DiskSync.Directory(snapshots);
        }

        if (Directory.Exists(log))
        {
            FileSystem.MoveDirectory(log, StoredLog.DirectoryIn(aside));
        }

        DiskSync.Directory(aside);
        var image = new GroupImage { Hard = new HardState(1, default) };
        image.Take(new SnapshotPoint(End.Index, image.Hard.Term, Configuration.None), keepsEntries: false);
        SharedLog.Create(log, new() { [RunningReplica.Group] = image });
    }

    private static Salvage? ReadSnapshot(string path)
        => SnapshotFile.Read(path, out var bytes) is null && ConsensusState.Read(bytes) is { } state ? new Salvage(state, new LogEndReply(0, SnapshotFile.IndexOf(path))) : null;

    private static T? TryRead<T>(string path, Func<string, T?> read)
        where T : class
    {
        try
        {
            return read(path);
        }
        catch (IOException exception) when (CheckedFile.MeansLoss(exception))
        {
            return null; // a bad sector; the file is kept
        }
    }
}

using Chirps.Consensus.Replication;
using Chirps.Consensus.Storage;

namespace Chirps.Consensus.Voting;

/// <summary>What a voter stores beside its log: the id of the disk, the group that it belongs to, the last known voters, and the session of the process. Nodes that do not vote store it too.</summary>
/// <remarks>Only one process at a time uses the directory, because the mesh node has locked its name there.</remarks>
internal sealed class VoterDisk
{
    /// <summary>The folder in the data directory that has a folder for each node.</summary>
    public const string Kind = "consensus";

    private readonly string _directory;

    // Sessions are stored on the threads of callers, also while the directory is being moved.
    private readonly Lock _moving = new();

    private GroupRecord? _written;
    private bool _isIdUnwritten;

    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public VoterDisk(string directory)
    {
        _directory = directory;
        var files = new VoterFiles(directory);
        (Id, Damage, WasInterrupted) = (files.Id ?? Guid.NewGuid(), files.Damage?.ToString(), files.WasInterrupted);
        Remembered = _written = files.Remembered;
        if (Damage is not null)
        {
            return;
        }

        (Origin, HasFounded, IsRecovering) = (files.Origin, files.HasFounded, files.IsRecovering);
        foreach (var name in VoterFiles.Names)
        {
            var path = Path.Combine(directory, name);
            if (CheckedFile.Load(path, text => VoterFiles.IsReleased(name, text)).IsDamaged)
            {
                FileSystem.Delete(path);
                Replaced.Add(path);
            }
        }

        if (files.Id is null)
        {
            WriteId();
        }
    }

    /// <summary>A sentence that names the damaged file; <see langword="null"/> if there is none. A damaged disk belongs to no group, and must not vote.</summary>
    public string? Damage { get; private set; }

    /// <summary>The damaged files that the node did not need at its start.</summary>
    public List<string> Replaced { get; } = [];

    /// <summary>Whether the previous process ended without closing the log.</summary>
    public bool WasInterrupted { get; }

    /// <summary>The directory of the log and the snapshots.</summary>
    public string Directory => _directory;

    /// <summary>The random id of the disk. A new or replaced disk has another one.</summary>
    public Guid Id { get; private set; }

    /// <summary>The part of the id that is used in the voter's name. Never 0.</summary>
    public uint DiskId => ShortId(Id);

    /// <summary>The group that this disk belongs to.</summary>
    public Origin Origin { get; private set; }

    /// <summary>Whether this voter founded the group, as its only member.</summary>
    public bool HasFounded { get; private set; }

    /// <summary>Whether a recovery has begun and is not complete. The replica must not serve requests until it is.</summary>
    public bool IsRecovering { get; private set; }

    /// <summary>The group that this node has last known; <see langword="null"/> if there is none.</summary>
    public GroupRecord? Remembered { get; private set; }

    /// <inheritdoc cref="DiskId" />
    public static uint ShortId(Guid id) => BitConverter.ToUInt32(id.ToByteArray()) | 1;

    /// <summary>Stores the group. Call it before the replica stores anything.</summary>
    public void Join(Origin origin, bool founds, bool recovers = false)
    {
        if (_isIdUnwritten)
        {
            WriteId();
        }

        if (Origin.IsNone)
        {
            SharedLog.Create(StoredLog.DirectoryIn(_directory), []); // first, so that a group without a log is always damage
        }

        var founded = founds ? VoterFiles.FoundedMark : "";
        var recovering = recovers ? VoterFiles.RecoveringMark : "";
        var text = $"{origin} {founded} {recovering}";
        Write(VoterFiles.GroupFile, text.TrimEnd());
        (Origin, HasFounded, IsRecovering, Damage) = (origin, founds, recovers, null);
    }

    /// <summary>Stores the group that this node knows, if it has changed.</summary>
    /// <exception cref="IOException">It is remembered only in memory. The next call tries again.</exception>
    public void Remember(GroupRecord? group)
    {
        if (group is not null && group != _written)
        {
            (Remembered, _written) = (group, null);
            Write(VoterFiles.VotersFile, group.ToString());
            _written = group;
        }
    }

    /// <summary>Stores the session of this process.</summary>
    /// <returns>The previous session if its process is certainly dead; otherwise empty.</returns>
    /// <remarks>The lock on the directory says nothing about a process that uses another copy of it, or another machine.</remarks>
    public Guid ReplaceSession(Guid session)
    {
        lock (_moving)
        {
            var (place, stored) = (FilePlace.Of(_directory), VoterFiles.Read(_directory, VoterFiles.SessionFile).Text);
            Write(VoterFiles.SessionFile, $"{session:N} {place}");
            return stored.Split(' ') is [var id, var writtenAt] && writtenAt == place && Guid.TryParse(id, out var former) ? former : Guid.Empty;
        }
    }

    /// <summary>Moves all files aside and continues with a new, empty disk.</summary>
    /// <returns>The new path of the old files.</returns>
    public string Retire(DateTimeOffset now)
    {
        var aside = AsidePath(now);
        lock (_moving)
        {
            FileSystem.MoveDirectory(_directory, aside);
            (Id, Origin, HasFounded, IsRecovering, Remembered, _written, Damage) = (Guid.NewGuid(), default, false, false, null, null, null);
            _isIdUnwritten = true;
            DiskSync.Name(aside);
            WriteId();
        }

        return aside;
    }

    /// <summary>Replaces damaged files by their readable part. The disk stays damaged until <see cref="Join"/>, also after a crash, so it never votes in its former group.</summary>
    /// <returns>The new path of the old log and snapshots.</returns>
    public string ReplaceDamaged(Salvage readable, DateTimeOffset now)
    {
        var aside = AsidePath(now);
        Write(VoterFiles.GroupFile, "damaged");
        readable.Install(_directory, aside);
        (Id, _isIdUnwritten) = (Guid.NewGuid(), true);
        return aside;
    }

    private string AsidePath(DateTimeOffset now) => $"{_directory}.replaced-{now.UtcDateTime:yyyyMMdd-HHmmss-fff}";

    private void WriteId()
    {
        Write(VoterFiles.DiskFile, Id.ToString("N"));
        _isIdUnwritten = false;
    }

    private void Write(string name, string text) => CheckedFile.Write(Path.Combine(_directory, name), text);
}

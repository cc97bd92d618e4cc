using Slot = (Chirps.Tests.SimulatedInode Directory, string Name);

namespace Chirps.Tests;

/// <summary>The directory entries of a <see cref="SimulatedFileSystem"/>. A change is atomic, and can be undone until a directory that it concerns is synced.</summary>
internal sealed class SimulatedNames
{
    private readonly string _rootPath;
    private readonly SimulatedInode _root = new(isDirectory: true, UnixFileMode.None, []);
    private readonly Dictionary<Slot, SimulatedInode> _cached = [];
    private readonly Dictionary<Slot, SimulatedInode> _stored;
    private readonly List<Change> _unsynced = [];

    /// <summary>Begins with the image on stable storage.</summary>
    public SimulatedNames(string root, DiskImage image)
    {
        _rootPath = root;
        foreach (var (path, mode, bytes) in image.Entries)
        {
            _cached[SlotOf(Path.Combine(root, path))] = new SimulatedInode(bytes is null, mode, bytes ?? []);
        }

        _stored = new(_cached);
    }

    public int UnsyncedCount => _unsynced.Count;

    public SimulatedInode? Find(string path) => Normalize(path) == _rootPath ? _root : _cached.GetValueOrDefault(SlotOf(path));

    /// <summary>Returns what has the name, or else a new, empty file or directory with it.</summary>
    public SimulatedInode FindOrAdd(string path)
    {
        if (Find(path) is { } known)
        {
            return known;
        }

        var inode = new SimulatedInode(Directory.Exists(path), DiskImage.ModeOf(path), []);
        Record(new Change(inode, null, SlotOf(path)));
        return inode;
    }

    /// <summary>Renames, or deletes if there is no new name.</summary>
    public void Move(string from, string? to)
    {
        if (Find(from) is { } inode)
        {
            Record(new Change(inode, SlotOf(from), to is null ? null : SlotOf(to)));
        }
    }

    public void Sync(string path)
    {
        var directory = Find(path);
        foreach (var change in WithPredecessors(index => _unsynced[index].Slots.Any(slot => slot.Directory == directory)))
        {
            change.ApplyTo(_stored);
            _unsynced.Remove(change);
        }
    }

    /// <summary>Returns the tree in which the unsynced changes with the chosen numbers have arrived.</summary>
    public DiskImage Image(Func<int, bool> arrives, Func<SimulatedInode, byte[]> content)
    {
        var names = new Dictionary<Slot, SimulatedInode>(_stored);
        WithPredecessors(arrives).ForEach(change => change.ApplyTo(names));
        var children = names.ToLookup(static entry => entry.Key.Directory);
        var entries = new List<(string, UnixFileMode, byte[]?)>();
        Add(_root, "");
        return new DiskImage(entries);

        void Add(SimulatedInode directory, string prefix)
        {
            foreach (var (slot, inode) in children[directory].OrderBy(static entry => entry.Key.Name, StringComparer.Ordinal))
            {
                var path = Path.Combine(prefix, slot.Name);
                entries.Add((path, inode.Mode, inode.IsDirectory ? null : content(inode)));
                Add(inode, path);
            }
        }
    }

    private static string Normalize(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private List<Change> WithPredecessors(Func<int, bool> isChosen)
    {
        var chosen = new List<Change>();
        for (var index = _unsynced.Count - 1; index >= 0; index--)
        {
            var change = _unsynced[index];
            if (isChosen(index) || chosen.Exists(later => later.Needs(change)))
            {
                chosen.Insert(0, change);
            }
        }

        return chosen;
    }

    private Slot SlotOf(string path)
    {
        var parent = Path.GetDirectoryName(Normalize(path))!;
        return (Find(parent) ?? throw new InvalidOperationException($"{parent} was not created by DiskSync.MakeDirectory"), Path.GetFileName(Normalize(path)));
    }

    private void Record(Change change)
    {
        change.ApplyTo(_cached);
        _unsynced.Add(change);
    }

    private sealed class Change(SimulatedInode inode, Slot? source, Slot? target)
    {
        public Slot[] Slots { get; } = [.. new[] { source, target }.OfType<Slot>()];

        /// <summary>Changes of one name arrive in order, and a directory is deleted only after it was emptied.</summary>
        public bool Needs(Change earlier) => earlier.Slots.Any(slot => Slots.Contains(slot) || (target is null && slot.Directory == inode));

        public void ApplyTo(Dictionary<Slot, SimulatedInode> names)
        {
            if (source is { } former)
            {
                names.Remove(former);
            }

            if (target is { } next)
            {
                names[next] = inode;
            }
        }
    }
}

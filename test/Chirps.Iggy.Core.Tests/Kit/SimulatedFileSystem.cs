namespace Chirps.Tests;

/// <summary>A temporary directory whose changes can fail, and that knows which of them a power failure could undo. <see cref="DiskTrial"/> drives it.</summary>
/// <remarks>The real files are the page cache: they get every change, and serve all reads. Stable storage exists only in memory, so nothing waits for a disk.</remarks>
internal sealed class SimulatedFileSystem : IFileSystem, IDisposable
{
    private static readonly PhysicalFileSystem _real = PhysicalFileSystem.Instance;

    private readonly Lock _lock = new();
    private readonly List<IDataFile> _opened = [];
    private SimulatedNames _names;

    /// <summary>Takes over a directory, whose content counts as synced.</summary>
    public SimulatedFileSystem(string root)
    {
        Root = root;
        _names = new SimulatedNames(root, DiskImage.Of(root));
        FileSystem.Mount(root, this);
    }

    public string Root { get; }

    /// <summary>Gets each operation, such as <c>sync log/1.seg</c>, and returns its error or <see langword="null"/>. A write that fails writes half of its bytes.</summary>
    public Func<string, IOException?> Fault { get; set; } = static _ => null;

    /// <summary>While set, every operation fails without any effect. <see cref="Fault"/> can set it.</summary>
    public bool IsOff { get; set; }

    /// <summary>Returns what is left if nothing that is unsynced survives.</summary>
    public DiskImage Stored() => Image(static _ => false, static file => file.Stored);

    /// <summary>Returns what is left if only the process dies.</summary>
    public DiskImage Cached() => Image(static _ => true, static file => file.Cached);

    /// <summary>Returns different states that a power failure can leave now: the extremes, each of the last changes of names alone and missing alone, and random ones.</summary>
    public IReadOnlyList<DiskImage> AfterPowerFailure(int seed, int randomStates)
    {
        const int LastChanges = 4;
        var random = new Random(seed);
        List<DiskImage> images = [Stored(), Cached(), Image(static _ => true, static file => file.Stored), Image(static _ => false, static file => file.Cached)];
        foreach (var change in Enumerable.Range(0, _names.UnsyncedCount).TakeLast(LastChanges))
        {
            images.Add(Image(index => index == change, static file => file.Cached));
            images.Add(Image(index => index != change, static file => file.Cached));
        }

        images.AddRange(Enumerable.Range(0, randomStates).Select(_ => Image(_ => random.Next(3) > 0, file => file.Torn(random))));
        return [.. images.DistinctBy(static image => image.ToString())];
    }

    /// <summary>Starts the machine again with this content.</summary>
    public void Boot(DiskImage image)
    {
        lock (_lock)
        {
            EndProcess();
            image.WriteTo(Root);
            _names = new SimulatedNames(Root, image);
            IsOff = false;
        }
    }

    /// <summary>Closes all files. The cache stays.</summary>
    public void EndProcess()
    {
        lock (_lock)
        {
            _opened.ForEach(static file => file.Dispose());
            _opened.Clear();
        }
    }

    public void Dispose()
    {
        FileSystem.Unmount(Root);
        EndProcess();
    }

    public IDataFile Open(string path, FileMode mode, FileShare share) => Open(path, () => _real.Open(path, mode, share), mode is FileMode.Create or FileMode.Truncate);

    public IDataFile Create(string path, UnixFileMode permissions) => Open(path, () => _real.Create(path, permissions), truncates: false);

    public void Move(string from, string to, bool overwrite) => Run("rename", from, () =>
    {
        _real.Move(from, to, overwrite);
        _names.Move(from, to);
    });

    public void Delete(string path) => Run("delete", path, () =>
    {
        _real.Delete(path);
        _names.Move(path, null);
    });

    public void CreateDirectory(string path, UnixFileMode? permissions) => Run("create", path, () =>
    {
        _real.CreateDirectory(path, permissions);
        _names.FindOrAdd(path);
    });

    public void MoveDirectory(string from, string to) => Run("rename", from, () =>
    {
        _real.MoveDirectory(from, to);
        _names.Move(from, to);
    });

    public void DeleteDirectory(string path, bool recursive)
    {
        if (recursive)
        {
            Directory.GetFiles(path).Order(StringComparer.Ordinal).ToList().ForEach(Delete);
            Directory.GetDirectories(path).Order(StringComparer.Ordinal).ToList().ForEach(folder => DeleteDirectory(folder, recursive: true));
        }

        Run("delete", path, () =>
        {
            _real.DeleteDirectory(path, recursive: false);
            _names.Move(path, null);
        });
    }

    public void SyncDirectory(string path) => Run("sync", path, () => _names.Sync(Directory.Exists(path) ? path : throw new DirectoryNotFoundException(path)));

    private DiskImage Image(Func<int, bool> arrives, Func<SimulatedInode, byte[]> content)
    {
        lock (_lock)
        {
            return _names.Image(arrives, content);
        }
    }

    private OpenFile Open(string path, Func<IDataFile> open, bool truncates)
    {
        lock (_lock)
        {
            Run("open", path, () => _opened.Add(open()));
            var inode = _names.FindOrAdd(path);
            if (truncates)
            {
                inode.Truncate(0);
            }

            return new OpenFile(this, path, _opened[^1], inode);
        }
    }

    private void Run(string verb, string path, Action effect, Action? effectOfFailure = null)
    {
        lock (_lock)
        {
            var error = IsOff ? null : Fault($"{verb} {Path.GetRelativePath(Root, path)}");
            if (IsOff)
            {
                throw new IOException("The simulated power is off");
            }

            if (error is not null)
            {
                effectOfFailure?.Invoke();
                throw error;
            }

            effect();
        }
    }

    private sealed class OpenFile(SimulatedFileSystem disk, string path, IDataFile real, SimulatedInode inode) : IDataFile
    {
        public long Length => real.Length;

        public int Read(Span<byte> bytes, long position) => real.Read(bytes, position);

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            var copy = bytes.ToArray();
            disk.Run("write", path, () => Put(copy, position), () => Put(copy.AsSpan(0, copy.Length / 2), position));
        }

        public void Sync() => disk.Run("sync", path, inode.Sync, inode.FailSync);

        public void Truncate(long length) => disk.Run("truncate", path, () =>
        {
            real.Truncate(length);
            inode.Truncate(length);
        });

        public void Dispose() => real.Dispose();

        private void Put(ReadOnlySpan<byte> bytes, long position)
        {
            real.Write(bytes, position);
            inode.Write(bytes, position);
        }
    }
}

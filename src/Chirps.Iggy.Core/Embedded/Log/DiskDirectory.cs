using System.Collections.Concurrent;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The directory of a log. It is created if necessary, with access for its owner only.</summary>
internal sealed class DiskDirectory
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Marks a file that was moved aside for its replacement, as <c>NAME~TICKS.replaced</c>.</summary>
    private const string ReplacedSuffix = ".replaced";

    private readonly OpenFiles _limit;
    private readonly bool _isReadOnly;

    // The files that this object has returned and that are not disposed. They open themselves again by name, so they must learn of a rename.
    private readonly ConcurrentDictionary<DiskFile, bool> _files = new();

    public DiskDirectory(string path, OpenFiles? limit = null)
        : this(path, limit, isReadOnly: false)
    {
        try
        {
            DiskSync.MakeDirectory(FullPath, OwnerOnly);
            FinishReplacements();
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    private DiskDirectory(string path, OpenFiles? limit, bool isReadOnly) => (FullPath, _limit, _isReadOnly) = (Path.GetFullPath(path), limit ?? OpenFiles.OfProcess, isReadOnly);

    public string FullPath { get; }

    /// <summary>Returns a directory whose files can only be read. It need not exist.</summary>
    public static DiskDirectory ForReading(string path) => new(path, null, isReadOnly: true);

    public string PathOf(string name) => Path.Combine(FullPath, name);

    /// <summary>Returns the names of the files, unsorted.</summary>
    public IReadOnlyList<string> Files()
        => Directory.Exists(FullPath) ? [.. Directory.EnumerateFiles(FullPath).Select(static file => Path.GetFileName(file)).Where(static name => OriginalOf(name) is null)] : [];

    /// <summary>Creates an empty file. Call <see cref="Sync"/> before relying on its name.</summary>
    public DiskFile Create(string name) => Open(name, FileMode.CreateNew);

    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    public DiskFile Open(string name) => Open(name, FileMode.Open);

    /// <summary>Deletes a file if it exists. Dispose it first.</summary>
    public void Delete(string name)
    {
        if (File.Exists(PathOf(name)))
        {
            FileSystem.Delete(PathOf(name));
        }
    }

    /// <summary>Renames a file, replacing any file with the new name. Readers of that one keep its content.</summary>
    public void Rename(string from, string to)
    {
        // A replaced file cannot be opened again, so it stays open until it is disposed.
        foreach (var replaced in _files.Keys.Where(file => file.Name == to))
        {
            _ = replaced.Hold();
        }

        var renamed = _files.Keys.FirstOrDefault(file => file.Name == from);
        using var held = renamed?.Hold();
        var (source, target) = (PathOf(from), PathOf(to));
        try
        {
            FileSystem.Move(source, target, overwrite: true);
        }
        catch (UnauthorizedAccessException) when (OperatingSystem.IsWindows() && File.Exists(target))
        {
            ReplaceOpenFile(source, target);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }

        renamed?.Name = to;
    }

    /// <summary>Opens a file of the system, for a <see cref="DiskFile"/>.</summary>
    public IDataFile OpenDescriptor(string name, FileMode mode)
    {
        if (_isReadOnly)
        {
            var handle = File.OpenHandle(PathOf(name), share: FileShare.ReadWrite | FileShare.Delete);
            return new PhysicalFile(handle, handle);
        }

        try
        {
            return FileSystem.Open(PathOf(name), mode);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    /// <summary>Called by a file that is disposed.</summary>
    public void Forget(DiskFile file) => _files.TryRemove(file, out _);

    /// <summary>Syncs the names of the files to stable storage.</summary>
    public void Sync() => DiskSync.Directory(FullPath);

    /// <summary>Windows cannot rename over an open file, but it can rename that file. <see cref="FinishReplacements"/> handles a crash between the steps.</summary>
    private static void ReplaceOpenFile(string source, string target)
    {
        // A new name each time: a deleted file may keep its name until its last reader has closed it.
        var aside = $"{target}~{DateTime.UtcNow.Ticks}{ReplacedSuffix}";
        FileSystem.Move(target, aside);
        try
        {
            FileSystem.Move(source, target);
        }
        catch
        {
            FileSystem.Move(aside, target);
            throw;
        }

        TryDelete(aside);
    }

    /// <summary>Returns the name that a file had before it was moved aside; <see langword="null"/> for other files.</summary>
    private static string? OriginalOf(string name)
    {
        var end = name.LastIndexOf('~');
        return end > 0 && name.EndsWith(ReplacedSuffix, StringComparison.Ordinal) ? name[..end] : null;
    }

    private static void TryDelete(string aside)
    {
        try
        {
            FileSystem.Delete(aside);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The replacement is complete. The next start deletes the file.
        }
    }

    /// <summary>Restores the files whose replacement did not get its name, and deletes those whose replacement did.</summary>
    private void FinishReplacements()
    {
        foreach (var aside in Directory.GetFiles(FullPath, $"*~*{ReplacedSuffix}").OrderDescending(StringComparer.Ordinal))
        {
            var original = OriginalOf(aside)!;
            if (File.Exists(original))
            {
                TryDelete(aside);
            }
            else
            {
                FileSystem.Move(aside, original);
            }
        }
    }

    private DiskFile Open(string name, FileMode mode)
    {
        var file = new DiskFile(this, _limit, name, mode);
        _files[file] = true;
        return file;
    }
}

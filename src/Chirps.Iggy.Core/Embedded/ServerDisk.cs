using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>The data directory of a server. Paths are relative to it.</summary>
internal sealed class ServerDisk(string root, OpenFiles? limit = null)
{
    public const string RemovedSuffix = ".removed";

    /// <summary>The lock file of the server that uses the directory. If it is lost, the path leads to another directory, or another server can open it.</summary>
    public FileIdentity? LockFile { get; set; }

    /// <summary>Opens a directory, creating it if necessary.</summary>
    /// <exception cref="DiskFullException">The directory does not exist, and the disk is full.</exception>
    /// <exception cref="IOException">The store was deleted or replaced.</exception>
    public DiskDirectory Open(string path)
    {
        ThrowIfLost();
        return new DiskDirectory(At(path), limit);
    }

    /// <exception cref="IOException">The store was deleted or replaced, so nothing may be changed at its path.</exception>
    public void ThrowIfLost()
    {
        if (LockFile is { IsLost: true })
        {
            throw new IOException($"Another program has deleted or replaced {LockFile.Path} or its directory. Restart the process");
        }
    }

    public bool Exists(string path) => Directory.Exists(At(path));

    /// <summary>Returns the names of the subdirectories, except the file system's own; none if the directory does not exist.</summary>
    public string[] DirectoriesIn(string path)
        => Exists(path) ? [.. Directory.EnumerateDirectories(At(path)).Select(static found => Path.GetFileName(found)).Where(static name => name != "lost+found")] : [];

    /// <summary>Deletes a directory with its content. The directory is marked first, so that an interrupted removal can be recognized and completed.</summary>
    public void Remove(string path)
    {
        ThrowIfLost();
        var full = At(path);
        if (!Directory.Exists(full))
        {
            return;
        }

        var marked = full + RemovedSuffix;
        if (Directory.Exists(marked))
        {
            FileSystem.DeleteDirectory(marked, recursive: true);
        }

        // The rename is not synced: if a power failure restores the directory, the next start moves it aside.
        FileSystem.MoveDirectory(full, marked);
        FileSystem.DeleteDirectory(marked, recursive: true);
    }

    /// <summary>Completes an interrupted removal.</summary>
    /// <returns><see langword="false"/>, without any change, if the directory is not marked as removed.</returns>
    public bool FinishRemoval(string path)
    {
        if (!path.EndsWith(RemovedSuffix, StringComparison.Ordinal))
        {
            return false;
        }

        FileSystem.DeleteDirectory(At(path), recursive: true);
        return true;
    }

    /// <summary>Moves a directory with its content into another one, which is created if necessary.</summary>
    /// <returns>The new path. The name gets a number if it is taken.</returns>
    public string Move(string path, string into)
    {
        var names = Open(into);
        var target = Path.Combine(At(into), Path.GetFileName(path));
        for (var number = 2; Directory.Exists(target); number++)
        {
            target = Path.Combine(At(into), $"{Path.GetFileName(path)}-{number}");
        }

        FileSystem.MoveDirectory(At(path), target);
        names.Sync();
        return target;
    }

    public string At(string path) => Path.GetFullPath(Path.Combine(root, path));
}

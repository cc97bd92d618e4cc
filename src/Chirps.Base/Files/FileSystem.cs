using System.Collections.Immutable;

namespace Chirps.Base;

/// <summary>Changes stored data. Stores use it instead of <see cref="File"/> and <see cref="Directory"/>, so that tests can fail each change, or cut the power at it.</summary>
/// <remarks>
/// A test mounts its simulation on a real directory, which plays the part of the page cache. So code that only reads needs nothing from here.
/// A new, changed or deleted name is on stable storage only after <see cref="DiskSync.Directory"/>.
/// </remarks>
internal static class FileSystem
{
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private static ImmutableDictionary<string, IFileSystem> _mounts = ImmutableDictionary<string, IFileSystem>.Empty;

    /// <summary>Opens a file for reading and writing.</summary>
    public static IDataFile Open(string path, FileMode mode, FileShare share = Shared) => Of(path).Open(path, mode, share);

    /// <summary>As <see cref="Open"/>, as a stream at position 0.</summary>
    public static DataFileStream OpenStream(string path, FileMode mode, FileShare share = Shared) => new(Open(path, mode, share));

    /// <summary>Creates a new file for writing. It has its permissions from the start, so there is no moment in which others can open it.</summary>
    public static IDataFile Create(string path, UnixFileMode permissions) => Of(path).Create(path, permissions);

    /// <summary>Renames a file atomically.</summary>
    public static void Move(string from, string to, bool overwrite = false) => ForRemovalOf(from).Move(from, to, overwrite);

    /// <summary>Deletes a file if it exists.</summary>
    public static void Delete(string path) => ForRemovalOf(path).Delete(path);

    /// <summary>Renames a directory atomically.</summary>
    public static void MoveDirectory(string from, string to) => ForRemovalOf(from).MoveDirectory(from, to);

    /// <summary>Deletes a directory. A crash can leave any part of its content.</summary>
    public static void DeleteDirectory(string path, bool recursive = false) => ForRemovalOf(path).DeleteDirectory(path, recursive);

    /// <summary>Sends all changes in a directory to another implementation, until <see cref="Unmount"/>. For tests.</summary>
    public static void Mount(string root, IFileSystem files) => ImmutableInterlocked.TryAdd(ref _mounts, root, files);

    public static void Unmount(string root) => ImmutableInterlocked.TryRemove(ref _mounts, root, out _);

    /// <summary>Returns the implementation for a path.</summary>
    public static IFileSystem Of(string path)
    {
        foreach (var (root, files) in Volatile.Read(ref _mounts))
        {
            if (IsWithin(path, root))
            {
                return files;
            }
        }

        return PhysicalFileSystem.Instance;
    }

    /// <summary>Returns whether a path is <paramref name="root"/>, or is below it.</summary>
    public static bool IsWithin(string path, string root) => WithSeparator(path).StartsWith(WithSeparator(root), StringComparison.Ordinal);

    private static string WithSeparator(string path) => Path.GetFullPath(path).TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar;

    private static IFileSystem ForRemovalOf(string path)
    {
        PendingRewrites.Cancel(path);
        return Of(path);
    }
}

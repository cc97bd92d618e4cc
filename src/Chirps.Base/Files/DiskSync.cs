using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>Writes files and directory entries to stable storage.</summary>
/// <remarks>
/// On Linux, the methods of .NET for this ignore some errors of <c>fsync</c>, such as a read-only file system. So this class calls the system directly, and no other code may use them.
/// Never repeat a failed sync: Linux marks the pages as written, so the second one succeeds, and reads return bytes that are not on the disk.
/// </remarks>
internal static partial class DiskSync
{
    /// <summary>The warning for <see cref="TryTakeUnsupported"/>.</summary>
    public const string UnsupportedText = "The file system of {Path} cannot sync, so a power failure can lose data that was confirmed";

    private const string Libc = "libc";
    private const int CloseOnExec = 0x80000;
    private const int Interrupted = 4; // EINTR
    private const int Invalid = 22; // EINVAL
    private const int NotSupported = 95; // ENOTSUP

    private static string? _unsupportedPath;
    private static bool _isUnsupportedTaken;

    /// <summary>Returns when everything written to a file is on stable storage.</summary>
    /// <exception cref="IOException">Some data may be lost. A later success does not mean that it was stored.</exception>
    public static void File(SafeFileHandle file) => Sync(file, withTimes: true);

    /// <inheritdoc cref="File(SafeFileHandle)" />
    public static void File(FileStream file)
    {
        file.Flush();
        File(file.SafeFileHandle);
    }

    /// <summary>As <see cref="File(SafeFileHandle)"/>, but after a failure it cuts the file, so that a later reader does not take cached bytes for stored ones.</summary>
    /// <param name="file">The file.</param>
    /// <param name="syncedLength">How much of the file is known to be on stable storage.</param>
    public static void FileOrTruncate(SafeFileHandle file, long syncedLength)
    {
        try
        {
            File(file);
        }
        catch (IOException)
        {
            RandomAccess.SetLength(file, syncedLength);
            throw;
        }
    }

    /// <summary>As <see cref="File(SafeFileHandle)"/>, but skips the modification time, and thereby a write to the journal of the file system.</summary>
    /// <exception cref="IOException">The sync failed, or another program has deleted the file, so that its content ends with this process.</exception>
    public static void Content(SafeFileHandle file)
    {
        Sync(file, withTimes: false);

        // The path confirms it, because some network file systems do not count names.
        if (FileStatus.Of(file) is { Links: 0 } && PathOf(file).EndsWith(" (deleted)", StringComparison.Ordinal))
        {
            throw new IOException($"Another program has deleted or replaced a file that is in use: {PathOf(file)}");
        }
    }

    /// <summary>Creates a directory and its missing parents. Their entries are on stable storage when this returns.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="mode">The mode of new directories; <see langword="null"/> for the default.</param>
    /// <exception cref="IOException">The entries may not be on stable storage.</exception>
    public static void MakeDirectory(string path, UnixFileMode? mode = null)
    {
        var missing = new Stack<string>();
        for (var part = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)); !System.IO.Directory.Exists(part); part = Path.GetDirectoryName(part)!)
        {
            missing.Push(part);
        }

        while (missing.TryPop(out var part))
        {
            FileSystem.Of(part).CreateDirectory(part, mode);
            try
            {
                Name(part);
            }
            catch (IOException) when (!System.IO.Directory.EnumerateFileSystemEntries(part).Any())
            {
                // Otherwise the next call would find the directory, and never sync its name.
                FileSystem.DeleteDirectory(part);
                throw;
            }
        }
    }

    /// <summary>Returns when the name of a file or directory that was created or renamed is on stable storage.</summary>
    /// <exception cref="IOException">The name may not be on stable storage.</exception>
    public static void Name(string path) => Directory(Path.GetDirectoryName(Path.GetFullPath(path))!);

    /// <summary>Returns when the entries of a directory are on stable storage. Only Linux guarantees that; elsewhere, this does nothing.</summary>
    /// <exception cref="IOException">The entries may not be on stable storage.</exception>
    public static void Directory(string path) => FileSystem.Of(path).SyncDirectory(path);

    /// <summary>The system calls behind <see cref="Directory"/>.</summary>
    public static void PhysicalDirectory(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // .NET cannot open directories. Opens read-only and without O_DIRECTORY: its value on x64 means O_DIRECT on arm64, which fails for directories.
        var descriptor = OpenPath(path, CloseOnExec);
        if (descriptor < 0)
        {
            throw Failure(path, Marshal.GetLastPInvokeError());
        }

        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        File(directory);
    }

    /// <summary>Returns the first directory whose file system cannot sync, once in the life of the process. Such a sync does not fail.</summary>
    public static bool TryTakeUnsupported([NotNullWhen(true)] out string? path)
    {
        path = Volatile.Read(ref _unsupportedPath);
        return path is not null && !Interlocked.Exchange(ref _isUnsupportedTaken, true);
    }

    /// <summary>Logs the result of <see cref="TryTakeUnsupported"/>. Cheap enough for a periodic call.</summary>
    public static void WarnIfUnsupported(ILogger logger)
    {
        if (TryTakeUnsupported(out var path))
        {
            LogUnsupported(logger, path);
        }
    }

    private static void Sync(SafeFileHandle file, bool withTimes)
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        int error;
        do
        {
            var result = withTimes ? SyncAll(file) : SyncData(file);
            error = result == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (error == Interrupted);

        if (error is Invalid or NotSupported)
        {
            _unsupportedPath ??= DirectoryOf(PathOf(file));
        }
        else if (error != 0)
        {
            throw Failure(PathOf(file), error);
        }
    }

    private static string PathOf(SafeFileHandle file) => new FileInfo($"/proc/self/fd/{file.DangerousGetHandle()}").LinkTarget ?? "a file";

    private static string DirectoryOf(string path) => System.IO.File.Exists(path) ? Path.GetDirectoryName(path)! : path;

    private static IOException Failure(string path, int error) => new($"Could not sync {path} to stable storage: {Marshal.GetPInvokeErrorMessage(error)}", error);

    [LoggerMessage(2049, LogLevel.Warning, UnsupportedText)]
    private static partial void LogUnsupported(ILogger logger, string path);

    [LibraryImport(Libc, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);

    [LibraryImport(Libc, EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncAll(SafeFileHandle file);

    [LibraryImport(Libc, EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncData(SafeFileHandle file);
}

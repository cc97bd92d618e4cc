using System.Runtime.InteropServices;

namespace Chirps.Base;

/// <summary>Distinguishes a full disk from other failures, and reserves space for what must be stored even then.</summary>
internal static partial class DiskSpace
{
    /// <summary>More than the block size of common file systems.</summary>
    private const int ReservedBytes = 64 * 1024;

    private const int NoSpace = 28;
    private const int WindowsDiskFull = unchecked((int)0x80070070);

    private static readonly int _quotaUsedUp = OperatingSystem.IsMacOS() ? 69 : 122; // EDQUOT

    /// <summary>Returns whether a failure means that the disk, or the quota on it, is full.</summary>
    public static bool IsFull(Exception exception) => exception is IOException && (exception.HResult is NoSpace or WindowsDiskFull || exception.HResult == _quotaUsedUp);

    /// <summary>Returns the space that is left for a directory; <see langword="null"/> if that is unknown.</summary>
    public static long? FreeBytes(string directory)
    {
        var full = Path.GetFullPath(directory);
        if (OperatingSystem.IsWindows())
        {
            // DriveInfo knows only drive letters: it throws for a UNC path, and ignores a volume that is mounted in a folder.
            return GetDiskFreeSpace(Path.TrimEndingDirectorySeparator(full) + '\\', out var available, 0, 0) ? available : null;
        }

        try
        {
            return new DriveInfo(full).AvailableFreeSpace;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Writes and syncs a file that is then deleted. Only this shows the limit of a quota or a thin volume.</summary>
    /// <exception cref="IOException">The disk is full, or has failed.</exception>
    public static void Probe(string directory, int bytes)
    {
        using var file = new FileStream(
            Path.Combine(directory, $".try-{Guid.NewGuid():N}"),
            new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.DeleteOnClose, BufferSize = 0 });
        file.Write(new byte[bytes]);
        DiskSync.File(file);
    }

    /// <summary>Stores something. If the disk is full, frees the reserved space for it, and reserves space again from what the new content replaces.</summary>
    /// <param name="reserve">The file that reserves the space.</param>
    /// <param name="write">Writes the data. Called a second time if the disk was full.</param>
    /// <exception cref="IOException">The data cannot be stored.</exception>
    public static void WriteWithReserve(string reserve, Action write)
    {
        try
        {
            write();
        }
        catch (IOException exception) when (IsFull(exception) && File.Exists(reserve))
        {
            FileSystem.Delete(reserve);
            write();
        }

        Reserve(reserve);
    }

    private static void Reserve(string path)
    {
        if (File.Exists(path))
        {
            return;
        }

        try
        {
            // Written, not only sized: file systems allocate blocks for written data only.
            AtomicFile.Write(path, new string('\n', ReservedBytes), AtomicFile.OwnerOnly);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Tried again with the next write.
            FileSystem.Delete(path + AtomicFile.TemporarySuffix);
        }
    }

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string directory, out long available, nint total, nint free);
}

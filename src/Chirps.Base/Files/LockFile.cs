namespace Chirps.Base;

/// <summary>Excludes other processes through an open file. The lock is the open file, not its existence, so it ends when its process dies.</summary>
internal static class LockFile
{
    // The error codes for a file that another process has locked: EWOULDBLOCK, and ERROR_SHARING_VIOLATION.
    private const int LinuxLocked = 11;
    private const int MacLocked = 35;
    private const int WindowsLocked = unchecked((int)0x80070020);

    /// <summary>Opens or creates a file, and locks it until the result is disposed.</summary>
    /// <param name="path">The file.</param>
    /// <param name="mode">The permissions of a new file on Unix; <see langword="null"/> for the default ones.</param>
    /// <returns><see langword="null"/> if it is locked already.</returns>
    /// <exception cref="IOException">The file cannot be opened for another reason.</exception>
    public static FileStream? TryOpen(string path, UnixFileMode? mode = null)
    {
        var options = new FileStreamOptions { Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        try
        {
            return new FileStream(path, options);
        }
        catch (IOException exception) when (IsLocked(exception))
        {
            return null;
        }
    }

    /// <summary>Returns whether a process is known to hold the lock. Creates nothing, and needs no permission to write.</summary>
    public static bool IsHeld(string path)
    {
        try
        {
            File.OpenHandle(path, share: FileShare.Read).Dispose();
            return false;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return IsLocked(exception);
        }
    }

    private static bool IsLocked(Exception exception) => exception.HResult is LinuxLocked or MacLocked or WindowsLocked;
}

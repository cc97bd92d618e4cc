using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>Excludes other processes through an open file. The lock is the open file, not its existence, so it ends when its process dies.</summary>
/// <remarks>
/// On Linux, .NET takes no lock if <c>DOTNET_SYSTEM_IO_DISABLEFILELOCKING</c> is set, and ignores most errors of one. So this class also calls <c>flock</c> itself.
/// That is the lock that .NET takes, so released versions see it.
/// </remarks>
internal static partial class LockFile
{
    // The error codes for a file that another process has locked: EWOULDBLOCK, and ERROR_SHARING_VIOLATION.
    private const int LinuxLocked = 11;
    private const int MacLocked = 35;
    private const int WindowsLocked = unchecked((int)0x80070020);

    private const int Interrupted = 4; // EINTR
    private const int LockedOnShare = 13; // EACCES, from SMB

    // The operations of flock.
    private const int Shared = 1;
    private const int Exclusive = 2;
    private const int WithoutWaiting = 4;
    private const int Release = 8;

    /// <summary>Opens or creates a file, and locks it until the result is disposed.</summary>
    /// <param name="path">The file.</param>
    /// <param name="mode">The permissions of a new file on Unix; <see langword="null"/> for the default ones.</param>
    /// <returns><see langword="null"/> if it is locked already.</returns>
    /// <exception cref="IOException">The file cannot be opened for another reason.</exception>
    public static Held? TryOpen(string path, UnixFileMode? mode = null)
    {
        var options = new FileStreamOptions { Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        Held file;
        try
        {
            file = new Held(path, options);
        }
        catch (IOException exception) when (IsLocked(exception))
        {
            return null;
        }

        file.Error = Apply(file.SafeFileHandle, Exclusive);
        if (file.Error is LinuxLocked or LockedOnShare)
        {
            file.Dispose();
            return null;
        }

        return file;
    }

    /// <summary>Returns whether a process is known to hold the lock. Creates nothing, and needs no permission to write.</summary>
    public static bool IsHeld(string path)
    {
        try
        {
            using var file = File.OpenHandle(path, share: FileShare.Read);
            var error = Apply(file, Shared);
            _ = Apply(file, Release);
            return error is LinuxLocked or LockedOnShare;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return IsLocked(exception);
        }
    }

    private static bool IsLocked(Exception exception) => exception.HResult is LinuxLocked or MacLocked or WindowsLocked;

    /// <returns>The error; 0 for none.</returns>
    private static int Apply(SafeFileHandle file, int operation)
    {
        while (OperatingSystem.IsLinux() && Flock(file, operation | WithoutWaiting) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }

        return 0;
    }

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int Flock(SafeFileHandle file, int operation);

    [LoggerMessage(2050, LogLevel.Warning, "The lock {Path} may not keep out a second process: {Why}. Two processes that use these files would lose confirmed data")]
    private static partial void LogUnreliable(ILogger logger, string path, string why);

    /// <summary>An open lock file.</summary>
    internal sealed class Held(string path, FileStreamOptions options) : FileStream(path, options)
    {
        /// <summary>The error with which the file system refused to lock; 0 for none.</summary>
        public int Error { get; set; }

        /// <summary>Warns if the file system cannot lock, or hides the lock from other machines. Such a process still starts, because it is usually the only one.</summary>
        public void WarnIfUnreliable(ILogger logger)
        {
            if (Error != 0)
            {
                LogUnreliable(logger, Name, $"its file system cannot lock ({Marshal.GetPInvokeErrorMessage(Error)})");
            }
            else if (Mount.Of(Name)?.LocalLockOption is { } option)
            {
                LogUnreliable(logger, Name, $"its file system is mounted with '{option}', so other machines do not see it");
            }
        }

        protected override void Dispose(bool disposing)
        {
            // Closing is not enough while a child process that is just starting still has the descriptor.
            if (disposing && CanRead)
            {
                _ = Apply(SafeFileHandle, Release);
            }

            base.Dispose(disposing);
        }
    }
}

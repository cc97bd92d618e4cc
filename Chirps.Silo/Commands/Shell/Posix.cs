using System.Runtime.InteropServices;

namespace Chirps.Silo.Commands.Shell;

/// <summary>The functions of the C library for descriptors. Unless noted, the constants are the same on Linux and macOS.</summary>
internal static partial class Posix
{
    public const int Input = 0;
    public const int Output = 1;
    public const int Error = 2;

    public const int Interrupted = 4; // EINTR
    public const int BadDescriptor = 9; // EBADF
    public const int BrokenPipe = 32; // EPIPE

    public const short Writable = 0x04; // POLLOUT
    public const short Disconnected = 0x08 | 0x10; // POLLERR, POLLHUP

    private const string Library = "libc";

    /// <summary>The error <c>EAGAIN</c>.</summary>
    public static int WouldBlock => OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>Whether the process was started with this descriptor. If it was closed, the runtime has reused its number, and has marked it close-on-exec.</summary>
    public static bool IsInherited(int descriptor)
    {
        const int GetFlags = 1, CloseOnExec = 1; // F_GETFD, FD_CLOEXEC
        return (Control(descriptor, GetFlags) & CloseOnExec) == 0;
    }

    /// <summary>Waits for these events, or for <see cref="Disconnected"/>.</summary>
    /// <returns>The events that have occurred; 0 after the timeout.</returns>
    public static short Wait(int descriptor, short events, int milliseconds)
    {
        var entry = new PollEntry { Descriptor = descriptor, Events = events, Occurred = 0 };
        while (Poll(ref entry, 1, milliseconds) < 0)
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
            {
                return events; // the next operation reports the error
            }
        }

        return entry.Occurred;
    }

    [LibraryImport(Library, EntryPoint = "write", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial nint Write(int descriptor, in byte first, nint count);

    [LibraryImport(Library, EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Control(int descriptor, int command);

    [LibraryImport(Library, EntryPoint = "poll", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Poll(ref PollEntry entries, nuint count, int milliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollEntry
    {
        public int Descriptor;
        public short Events;
        public short Occurred;
    }
}

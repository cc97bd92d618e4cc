using System.Runtime.InteropServices;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>The functions of the C library for processes. Unless noted, the constants are the same on Linux and macOS.</summary>
internal static partial class Libc
{
    public const int SigKill = 9;
    public const int SigPipe = 13;
    public const int SigTerm = 15;

    /// <summary>The error <c>EINTR</c>.</summary>
    public const int Interrupted = 4;

    /// <summary>The flag <c>POSIX_SPAWN_SETPGROUP</c>.</summary>
    public const short SpawnInNewGroup = 0x02;

    /// <summary>The flag <c>POSIX_SPAWN_SETSIGDEF</c>.</summary>
    public const short SpawnWithDefaultSignals = 0x04;

    /// <summary>The option <c>PR_SET_NAME</c> of Linux.</summary>
    public const int SetName = 15;

    /// <summary>The option <c>PR_SET_CHILD_SUBREAPER</c> of Linux.</summary>
    public const int SetChildSubreaper = 36;

    /// <summary>Enough for <c>posix_spawnattr_t</c>, <c>posix_spawn_file_actions_t</c> and <c>sigset_t</c> of every system, in units of eight bytes.</summary>
    public const int OpaqueLength = 128;

    /// <summary>The action <c>SIG_DFL</c>.</summary>
    public const nint DefaultAction = 0;

    private const string Library = "libc";

    public static int SigChild => OperatingSystem.IsLinux() ? 17 : 20;

    [LibraryImport(Library, EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial nint SetAction(int signal, nint action);

    [LibraryImport(Library, EntryPoint = "posix_spawn", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int Spawn(out int process, string path, Span<long> actions, Span<long> attributes, [In] string?[] arguments, [In] string?[] environment);

    [LibraryImport(Library, EntryPoint = "posix_spawn_file_actions_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int InitActions(Span<long> actions);

    [LibraryImport(Library, EntryPoint = "posix_spawn_file_actions_addclose")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int AddClose(Span<long> actions, int descriptor);

    [LibraryImport(Library, EntryPoint = "posix_spawnattr_init")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int InitAttributes(Span<long> attributes);

    [LibraryImport(Library, EntryPoint = "posix_spawnattr_setflags")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int SetFlags(Span<long> attributes, short flags);

    [LibraryImport(Library, EntryPoint = "posix_spawnattr_setsigdefault")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int SetDefaultSignals(Span<long> attributes, Span<long> signals);

    [LibraryImport(Library, EntryPoint = "sigaddset")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int AddSignal(Span<long> signals, int signal);

    [LibraryImport(Library, EntryPoint = "waitpid", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int WaitForChild(int process, out int status, int options);

    /// <summary>Sends a signal to a process; to a process group if the id is negative.</summary>
    [LibraryImport(Library, EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int Signal(int process, int signal);

    [LibraryImport(Library, EntryPoint = "getsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int GetSession(int process);

    [LibraryImport(Library, EntryPoint = "setsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int StartSession();

    [LibraryImport(Library, EntryPoint = "prctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int Control(int option, nint value, nint third = 0, nint fourth = 0, nint fifth = 0);

    [LibraryImport(Library, EntryPoint = "prctl", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial int Control(int option, string value, nint third = 0, nint fourth = 0, nint fifth = 0);
}

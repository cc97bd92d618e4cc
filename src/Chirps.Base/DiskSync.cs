using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>Writes files and directory entries to stable storage.</summary>
internal static partial class DiskSync
{
    private const string Libc = "libc";
    private const int CloseOnExec = 0x80000;
    private const int NotSupported = 22; // EINVAL

    /// <summary>Returns when everything written to a file is on stable storage.</summary>
    /// <exception cref="IOException">Some data may be lost. A later success does not mean that it was stored.</exception>
    public static void File(SafeFileHandle file) => RandomAccess.FlushToDisk(file);

    /// <summary>Creates a directory and its missing parents. Their entries are on stable storage when this returns.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="mode">The mode of new directories; <see langword="null"/> for the default.</param>
    /// <exception cref="IOException">The entries may not be on stable storage.</exception>
    public static void MakeDirectory(string path, UnixFileMode? mode = null)
    {
        var missing = new Stack<string>();
        for (var part = Path.GetFullPath(path); !System.IO.Directory.Exists(part); part = Path.GetDirectoryName(part)!)
        {
            missing.Push(part);
        }

        while (missing.TryPop(out var part))
        {
            if (mode is null || OperatingSystem.IsWindows())
            {
                System.IO.Directory.CreateDirectory(part);
            }
            else
            {
                System.IO.Directory.CreateDirectory(part, mode.Value);
            }

            Directory(Path.GetDirectoryName(part)!);
        }
    }

    /// <summary>Returns when the name of a file or directory that was created or renamed is on stable storage.</summary>
    /// <exception cref="IOException">The name may not be on stable storage.</exception>
    public static void Name(string path) => Directory(Path.GetDirectoryName(Path.GetFullPath(path))!);

    /// <summary>Returns when the entries of a directory are on stable storage. Only Linux guarantees that; elsewhere, this does nothing.</summary>
    /// <exception cref="IOException">The entries may not be on stable storage.</exception>
    public static void Directory(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // .NET cannot open directories. Opens read-only and without O_DIRECTORY: its value on x64 means O_DIRECT on arm64, which fails for directories.
        var descriptor = OpenPath(path, CloseOnExec);
        var error = descriptor < 0 || SyncAll(descriptor) != 0 ? Marshal.GetLastPInvokeError() : 0;
        if (descriptor >= 0)
        {
            _ = Close(descriptor);
        }

        // Some network file systems cannot sync directories.
        if (error is not (0 or NotSupported))
        {
            throw new IOException($"The directory {path} cannot be written to stable storage: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    [LibraryImport(Libc, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);

    [LibraryImport(Libc, EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncAll(int descriptor);

    [LibraryImport(Libc, EntryPoint = "close")]
    private static partial int Close(int descriptor);
}

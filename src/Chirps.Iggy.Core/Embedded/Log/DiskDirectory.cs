using System.Runtime.InteropServices;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>A directory in the file system. It is created if necessary, with access for its owner only.</summary>
internal sealed partial class DiskDirectory : ILogDirectory
{
    private const string Libc = "libc";
    private const int CloseOnExec = 0x80000;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly string _path;

    public DiskDirectory(string path)
    {
        _path = Path.GetFullPath(path);
        Make(_path);
    }

    public IReadOnlyList<string> Files() => [.. Directory.EnumerateFiles(_path).Select(file => Path.GetFileName(file))];

    public ILogFile Create(string name) => Open(name, FileMode.CreateNew);

    public ILogFile Open(string name) => Open(name, FileMode.Open);

    public void Delete(string name) => File.Delete(Path.Combine(_path, name));

    public void Rename(string from, string to)
    {
        try
        {
            File.Move(Path.Combine(_path, from), Path.Combine(_path, to), overwrite: true);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public void Sync() => Sync(_path);

    /// <summary>Creates a directory and its parents, and syncs each name to stable storage.</summary>
    private static void Make(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        var parent = Path.GetDirectoryName(path)!;
        Make(parent);
        try
        {
            if (OperatingSystem.IsWindows())
            {
                Directory.CreateDirectory(path);
            }
            else
            {
                Directory.CreateDirectory(path, OwnerOnly);
            }
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }

        Sync(parent);
    }

    private static void Sync(string path)
    {
        // Windows cannot open a directory as a file, and on other systems such a sync guarantees nothing.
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

        if (error != 0)
        {
            throw new IOException($"The directory {path} cannot be written to stable storage: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    private DiskFile Open(string name, FileMode mode)
    {
        try
        {
            return new DiskFile(File.OpenHandle(Path.Combine(_path, name), mode, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete));
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    [LibraryImport(Libc, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenPath(string path, int flags);

    [LibraryImport(Libc, EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncAll(int descriptor);

    [LibraryImport(Libc, EntryPoint = "close")]
    private static partial int Close(int descriptor);
}

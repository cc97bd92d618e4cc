using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>A file in the file system.</summary>
internal sealed partial class DiskFile(SafeFileHandle handle) : ILogFile
{
    private const string Libc = "libc";
    private const int Interrupted = 4;

    public long Length => RandomAccess.GetLength(handle);

    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        try
        {
            RandomAccess.Write(handle, bytes, position);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public int Read(Span<byte> bytes, long position)
    {
        var total = 0;
        while (total < bytes.Length)
        {
            var read = RandomAccess.Read(handle, bytes[total..], position + total);
            if (read == 0)
            {
                break;
            }

            total += read;
        }

        return total;
    }

    public void Sync()
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(handle);
            return;
        }

        // fdatasync skips the modification time, and thereby a write to the journal of the file system. .NET offers only fsync.
        var held = false;
        try
        {
            handle.DangerousAddRef(ref held);
            Check((int)handle.DangerousGetHandle());
        }
        finally
        {
            if (held)
            {
                handle.DangerousRelease();
            }
        }
    }

    public void Truncate(long length) => RandomAccess.SetLength(handle, length);

    public void Dispose() => handle.Dispose();

    private static void Check(int descriptor)
    {
        while (SyncData(descriptor) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error == Interrupted)
            {
                continue;
            }

            var failure = new IOException($"fdatasync failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
            throw DiskSpace.IsFull(failure) ? new DiskFullException(failure) : failure;
        }
    }

    [LibraryImport(Libc, EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int SyncData(int descriptor);
}

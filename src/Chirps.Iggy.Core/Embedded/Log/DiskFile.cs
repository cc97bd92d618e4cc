using Microsoft.Win32.SafeHandles;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>A file in the file system.</summary>
internal sealed class DiskFile(SafeFileHandle handle) : ILogFile
{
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
        try
        {
            DiskSync.Content(handle);
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            throw new DiskFullException(exception);
        }
    }

    public void Truncate(long length) => RandomAccess.SetLength(handle, length);

    public void Dispose() => handle.Dispose();
}

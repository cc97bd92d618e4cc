using Microsoft.Win32.SafeHandles;

namespace Chirps.Base;

/// <summary>An open file of the operating system.</summary>
/// <param name="handle">The file.</param>
/// <param name="owner">What closes the handle: the handle itself, or its stream.</param>
internal sealed class PhysicalFile(SafeFileHandle handle, IDisposable owner) : IDataFile
{
    public long Length => RandomAccess.GetLength(handle);

    public void Write(ReadOnlySpan<byte> bytes, long position) => RandomAccess.Write(handle, bytes, position);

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

    public void Sync() => DiskSync.Content(handle);

    public void Truncate(long length) => RandomAccess.SetLength(handle, length);

    public void Dispose() => owner.Dispose();
}

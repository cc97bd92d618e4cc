using System.Text;

namespace Chirps.Iggy.Backup;

/// <summary>Passes an archive to another stream, and tells whether it ends with the entry that <see cref="ArchiveWriter"/> adds last.</summary>
internal sealed class ArchiveEnd(Stream output) : Stream
{
    private const int BlockBytes = 512;

    // The header of that entry, its content, and the two empty blocks that end a tar archive.
    private readonly byte[] _end = new byte[4 * BlockBytes];

    public bool IsComplete => _end.AsSpan().StartsWith(Encoding.ASCII.GetBytes($"{StoreFiles.CatalogName}\0")) && !_end.AsSpan(2 * BlockBytes).ContainsAnyExcept((byte)0);

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override void Write(byte[] buffer, int offset, int count)
    {
        output.Write(buffer, offset, count);
        var kept = Math.Min(count, _end.Length);
        _end.AsSpan(kept).CopyTo(_end);
        buffer.AsSpan(offset + count - kept, kept).CopyTo(_end.AsSpan(_end.Length - kept));
    }

    public override void Flush() => output.Flush();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}

using System.Buffers.Binary;

namespace Chirps.Consensus.Storage;

/// <summary>Reads the <see cref="LogBatches"/> of a file through a small buffer, because damage can make a file larger than the memory.</summary>
/// <param name="file">The file. It must be seekable.</param>
internal sealed class BatchReader(Stream file)
{
    private const int HeaderBytes = LogBatches.HeaderBytes;
    private const int BufferBytes = 1024 * 1024;

    private byte[] _buffer = [];
    private long _bufferStart;
    private int _bufferCount;

    public long Length { get; } = file.Length;

    /// <summary>Returns whether the file can begin with a batch, without its checksum. No log reaches 2^48 batches.</summary>
    public bool MayBeLog()
    {
        var header = Header.Of(Read(0, HeaderBytes).Span);
        return header is { RecordBytes: > 0, Number: > 0 and < 1UL << 48 };
    }

    /// <summary>Reads the batch at a position. Its records are valid until the next call.</summary>
    /// <returns>Whether the batch is valid.</returns>
    public bool TryRead(long position, out ulong number, out ReadOnlyMemory<byte> records)
    {
        (number, records) = (0, default);
        if (Length - position <= HeaderBytes)
        {
            return false;
        }

        var header = Header.Of(Read(position, HeaderBytes).Span);
        if (header.Number == 0 || !IsSealed(position, header))
        {
            return false;
        }

        number = header.Number;
        records = Read(position + HeaderBytes, header.RecordBytes);
        return true;
    }

    /// <summary>Returns the position of the first valid batch from a position on, with a number greater than <paramref name="number"/>; -1 if there is none.</summary>
    public long FindLater(long position, ulong number)
    {
        while (Length - position > HeaderBytes)
        {
            var bytes = Read(position, (int)Math.Min(BufferBytes / 2, Length - position)).Span;
            var skipped = 0;
            while (skipped + HeaderBytes < bytes.Length && !Header.Of(bytes[skipped..]).MayFollow(number))
            {
                skipped++;
            }

            position += skipped;
            var header = Header.Of(bytes[skipped..]);
            if (header.MayFollow(number) && IsSealed(position, header))
            {
                return position;
            }

            position++;
        }

        return -1;
    }

    /// <summary>Verifies the checksum in parts, so that a damaged length allocates nothing.</summary>
    private bool IsSealed(long position, Header header)
    {
        var end = position + HeaderBytes + header.RecordBytes;
        if (header.RecordBytes <= 0 || end > Length)
        {
            return false;
        }

        var checksum = 0U;
        for (var next = position + LogBatches.CheckedFrom; next < end; next += BufferBytes)
        {
            checksum = Crc32C.Of(Read(next, (int)Math.Min(BufferBytes, end - next)).Span, checksum);
        }

        return checksum == header.Checksum;
    }

    private ReadOnlyMemory<byte> Read(long position, int count)
    {
        if (position < _bufferStart || position + count > _bufferStart + _bufferCount)
        {
            var wanted = (int)Math.Min(Math.Max(count, BufferBytes), Length - position);
            if (_buffer.Length < wanted)
            {
                _buffer = new byte[wanted];
            }

            file.Position = position;
            file.ReadExactly(_buffer, 0, wanted);
            (_bufferStart, _bufferCount) = (position, wanted);
        }

        return _buffer.AsMemory((int)(position - _bufferStart), count);
    }

    private readonly record struct Header(int RecordBytes, uint Checksum, ulong Number)
    {
        public static Header Of(ReadOnlySpan<byte> bytes) => new(
            BinaryPrimitives.ReadInt32LittleEndian(bytes),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[sizeof(int)..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[LogBatches.CheckedFrom..]));

        /// <summary>A file never has 2^32 batches. This check avoids computing a checksum at most positions.</summary>
        public bool MayFollow(ulong number) => RecordBytes > 0 && Number > number && Number - number <= uint.MaxValue;
    }
}

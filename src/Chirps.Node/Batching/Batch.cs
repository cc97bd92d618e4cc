using System.Buffers;

namespace Chirps.Node.Batching;

/// <summary>The bytes of one message of a <see cref="BatchSender"/>: a prefix, followed by frames.</summary>
internal sealed class Batch
{
    private const int BufferBytesMin = 256;

    private byte[] _buffer;

    public Batch(ReadOnlySpan<byte> prefix, int frameBytes)
    {
        _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(BufferBytesMin, prefix.Length + frameBytes));
        prefix.CopyTo(_buffer);
        Length = prefix.Length;
    }

    public int Length { get; private set; }

    /// <summary>The number of frames.</summary>
    public int Count { get; private set; }

    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, Length);

    public void Add(ReadOnlySpan<byte> header, ReadOnlySpan<byte> body)
    {
        var end = Length + header.Length + body.Length;
        if (end > _buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(end, _buffer.Length * 2));
            Written.CopyTo(larger);
            Return();
            _buffer = larger;
        }

        header.CopyTo(_buffer.AsSpan(Length));
        body.CopyTo(_buffer.AsSpan(Length + header.Length));
        Length = end;
        Count++;
    }

    public void Return() => ArrayPool<byte>.Shared.Return(_buffer);
}

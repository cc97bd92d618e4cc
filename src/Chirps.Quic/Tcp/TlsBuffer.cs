using System.Buffers;

namespace Chirps.Quic.Tcp;

/// <summary>Bytes that are added at the end and removed from the start. An empty buffer holds no memory.</summary>
internal sealed class TlsBuffer
{
    private byte[] _bytes = [];
    private int _start;
    private int _end;

    public bool IsEmpty => _start == _end;

    public ReadOnlySpan<byte> Content => _bytes.AsSpan(_start, _end - _start);

    /// <summary>Returns free space after the content.</summary>
    public Span<byte> Room(int least)
    {
        if (_bytes.Length - _end < least)
        {
            var length = _end - _start;
            var former = _bytes;
            var target = former.Length - length >= least ? former : ArrayPool<byte>.Shared.Rent(Math.Max(length + least, former.Length * 2));
            Content.CopyTo(target);
            (_bytes, _start, _end) = (target, 0, length);
            if (former != target)
            {
                Return(former);
            }
        }

        return _bytes.AsSpan(_end);
    }

    /// <summary>Adds bytes that were written into <see cref="Room"/> to the content.</summary>
    public void Add(int count) => _end += count;

    /// <summary>Removes bytes from the start.</summary>
    public void Skip(int count)
    {
        _start += count;
        if (_start == _end)
        {
            Return(_bytes);
            (_bytes, _start, _end) = ([], 0, 0);
        }
    }

    private static void Return(byte[] bytes)
    {
        if (bytes.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(bytes);
        }
    }
}

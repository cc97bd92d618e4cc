using System.Buffers.Binary;

namespace Chirps.Engine.Wire;

/// <summary>Writes big-endian fields into a span. The caller ensures that there is room: running out of it is a bug and throws.</summary>
/// <param name="buffer">The destination.</param>
internal ref struct ByteWriter(Span<byte> buffer)
{
    private readonly Span<byte> _buffer = buffer;

    /// <summary>The number of bytes written.</summary>
    public int Written { get; private set; }

    /// <summary>The number of bytes still free.</summary>
    public readonly int Room => _buffer.Length - Written;

    /// <summary>Writes one byte.</summary>
    public void WriteByte(byte value) => _buffer[Written++] = value;

    /// <summary>Writes 16 bits.</summary>
    public void WriteUInt16(ushort value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(_buffer[Written..], value);
        Written += 2;
    }

    /// <summary>Writes 32 bits.</summary>
    public void WriteUInt32(uint value)
    {
        BinaryPrimitives.WriteUInt32BigEndian(_buffer[Written..], value);
        Written += 4;
    }

    /// <summary>Writes 64 bits.</summary>
    public void WriteUInt64(ulong value)
    {
        BinaryPrimitives.WriteUInt64BigEndian(_buffer[Written..], value);
        Written += 8;
    }

    /// <summary>Writes bytes.</summary>
    public void WriteBytes(ReadOnlySpan<byte> value)
    {
        value.CopyTo(_buffer[Written..]);
        Written += value.Length;
    }

    /// <summary>Writes a length byte and the bytes, at most 255.</summary>
    public void WriteShortBytes(ReadOnlySpan<byte> value)
    {
        WriteByte(checked((byte)value.Length));
        WriteBytes(value);
    }

    /// <summary>Reserves bytes for the caller to fill.</summary>
    /// <param name="count">The number of bytes.</param>
    /// <returns>The reserved bytes.</returns>
    public Span<byte> Take(int count)
    {
        var room = _buffer.Slice(Written, count);
        Written += count;
        return room;
    }
}

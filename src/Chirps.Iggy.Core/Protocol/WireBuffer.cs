using System.Buffers.Binary;
using System.Text;

namespace Chirps.Iggy.Protocol;

/// <summary>
/// A growing buffer for frames that writes the little-endian fields of Iggy. It can be reused: after <see cref="Clear"/> it
/// writes into the same memory. Not thread-safe.
/// </summary>
internal sealed class WireBuffer : IStoredOutput, IDisposable
{
    private const int FirstCapacity = 1024;

    private byte[] _bytes;

    /// <summary>Creates an empty buffer.</summary>
    /// <param name="capacity">Initial capacity, in bytes.</param>
    public WireBuffer(int capacity = FirstCapacity) => _bytes = FramePool.Rent(capacity);

    /// <summary>Number of bytes written.</summary>
    public int Length { get; private set; }

    /// <summary>The written bytes. The next write may invalidate the view.</summary>
    public ReadOnlySpan<byte> Span => _bytes.AsSpan(0, Length);

    /// <summary>The written bytes. The next write may invalidate the view.</summary>
    public ReadOnlyMemory<byte> Memory => _bytes.AsMemory(0, Length);

    /// <summary>Number of bytes the buffer can hold without growing.</summary>
    public int Capacity => _bytes.Length;

    /// <summary>Discards the content and keeps the memory.</summary>
    public void Clear() => Length = 0;

    /// <summary>Discards everything after a position.</summary>
    /// <param name="length">The value of <see cref="Length"/> at that position.</param>
    public void CutTo(int length) => Length = Math.Min(length, Length);

    /// <summary>Returns the memory to the pool. The buffer must not be used afterwards.</summary>
    public void Dispose()
    {
        if (_bytes.Length > 0)
        {
            FramePool.Return(_bytes);
            _bytes = [];
            Length = 0;
        }
    }

    /// <summary>Ensures capacity for further bytes, so that the buffer grows at most once for them.</summary>
    public void Reserve(int count)
    {
        if (_bytes.Length - Length < count)
        {
            Grow(count);
        }
    }

    void IStoredOutput.Expect(int bytes) => Reserve(bytes);

    void IStoredOutput.Add(ReadOnlySpan<byte> message) => WriteBytes(message);

    /// <summary>Returns the bytes written since a position, so that fields can be filled in later.</summary>
    public Span<byte> Written(int start) => _bytes.AsSpan(start, Length - start);

    /// <summary>Appends uninitialized bytes, which the caller must fill before the next write.</summary>
    public Span<byte> Take(int count)
    {
        Reserve(count);
        var room = _bytes.AsSpan(Length, count);
        Length += count;
        return room;
    }

    /// <summary>Writes zero bytes.</summary>
    public void WriteZeros(int count) => Take(count).Clear();

    /// <summary>Writes one byte.</summary>
    public void WriteByte(byte value) => Take(1)[0] = value;

    /// <summary>Writes a flag as 0 or 1.</summary>
    public void WriteFlag(bool value) => WriteByte(value ? (byte)1 : (byte)0);

    /// <summary>Writes 16 bits.</summary>
    public void WriteUInt16(ushort value) => BinaryPrimitives.WriteUInt16LittleEndian(Take(2), value);

    /// <summary>Writes 32 bits.</summary>
    public void WriteUInt32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Take(4), value);

    /// <summary>Writes 64 bits.</summary>
    public void WriteUInt64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Take(8), value);

    /// <summary>Writes a 32-bit floating-point number.</summary>
    public void WriteSingle(float value) => BinaryPrimitives.WriteSingleLittleEndian(Take(4), value);

    /// <summary>Writes a run of bytes.</summary>
    public void WriteBytes(ReadOnlySpan<byte> value) => value.CopyTo(Take(value.Length));

    /// <summary>Writes a 32-bit length and the bytes.</summary>
    public void WriteLongBytes(ReadOnlySpan<byte> value)
    {
        WriteUInt32((uint)value.Length);
        WriteBytes(value);
    }

    /// <summary>Writes an 8-bit length and the bytes.</summary>
    /// <exception cref="ArgumentException">The value is empty or longer than 255 bytes.</exception>
    public void WriteShortBytes(ReadOnlySpan<byte> value)
    {
        WriteByte(ShortLength(value.Length));
        WriteBytes(value);
    }

    /// <summary>Writes an 8-bit length and the text in UTF-8.</summary>
    /// <exception cref="ArgumentException">The value is empty or longer than 255 bytes.</exception>
    public void WriteName(string value)
    {
        var length = ShortLength(Encoding.UTF8.GetByteCount(value));
        WriteByte(length);
        Encoding.UTF8.GetBytes(value, Take(length));
    }

    /// <summary>Writes a 32-bit length and the text in UTF-8.</summary>
    public void WriteLongText(string value)
    {
        var length = Encoding.UTF8.GetByteCount(value);
        WriteUInt32((uint)length);
        Encoding.UTF8.GetBytes(value, Take(length));
    }

    /// <summary>Overwrites 32 bits at an earlier position.</summary>
    public void PatchUInt32(int at, uint value) => BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(at, 4), value);

    private static byte ShortLength(int length)
        => length is > 0 and <= IggyLimits.NameBytesMax ? (byte)length : throw new ArgumentException($"A name must have 1 to {IggyLimits.NameBytesMax} bytes, not {length}.");

    private void Grow(int count)
    {
        var larger = FramePool.Rent(Math.Max(checked(Length + count), (int)Math.Min(Array.MaxLength, (long)_bytes.Length * 2)));
        _bytes.AsSpan(0, Length).CopyTo(larger);
        FramePool.Return(_bytes);
        _bytes = larger;
    }
}

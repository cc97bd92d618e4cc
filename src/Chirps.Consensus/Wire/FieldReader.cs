using System.Buffers.Binary;

namespace Chirps.Consensus;

/// <summary>Reads little-endian fields from the start of a buffer. A missing field reads as zero, and sets <see cref="IsIntact"/> to <see langword="false"/>.</summary>
internal struct FieldReader(ReadOnlyMemory<byte> bytes)
{
    private ReadOnlyMemory<byte> _rest = bytes;
    private bool _failed;

    /// <summary>Whether all fields read so far were present.</summary>
    public readonly bool IsIntact => !_failed;

    /// <summary>Whether all fields were present and no bytes are left.</summary>
    public readonly bool IsComplete => !_failed && _rest.IsEmpty;

    public byte Byte() => Take(sizeof(byte)) is { Length: > 0 } field ? field.Span[0] : default;

    public int Int32() => Take(sizeof(int)) is { Length: > 0 } field ? BinaryPrimitives.ReadInt32LittleEndian(field.Span) : default;

    public uint UInt32() => (uint)Int32();

    public ulong UInt64() => Take(sizeof(ulong)) is { Length: > 0 } field ? BinaryPrimitives.ReadUInt64LittleEndian(field.Span) : default;

    public long Int64() => (long)UInt64();

    public Guid Guid() => Take(16) is { Length: > 0 } field ? new Guid(field.Span) : default;

    /// <summary>Reads a length and that many bytes. The result is a view of the input.</summary>
    public ReadOnlyMemory<byte> Bytes() => Take(Int32());

    public string Text() => System.Text.Encoding.UTF8.GetString(Bytes().Span);

    /// <summary>Returns the remaining bytes.</summary>
    public ReadOnlyMemory<byte> Rest() => Take(_rest.Length);

    private ReadOnlyMemory<byte> Take(int count)
    {
        if (_failed || count < 0 || count > _rest.Length)
        {
            _failed = true;
            return default;
        }

        var field = _rest[..count];
        _rest = _rest[count..];
        return field;
    }
}

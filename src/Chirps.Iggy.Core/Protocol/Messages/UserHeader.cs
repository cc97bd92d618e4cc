using System.Buffers.Binary;
using System.Text;

namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A view of one user header. It is valid only as long as the bytes it was read from.</summary>
public readonly ref struct UserHeader
{
    internal UserHeader(HeaderKind keyKind, ReadOnlySpan<byte> key, HeaderKind valueKind, ReadOnlySpan<byte> value)
    {
        KeyKind = keyKind;
        Key = key;
        ValueKind = valueKind;
        Value = value;
    }

    /// <summary>The type of the key.</summary>
    public HeaderKind KeyKind { get; }

    /// <summary>The key, 1 to 255 bytes.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>The type of the value.</summary>
    public HeaderKind ValueKind { get; }

    /// <summary>The value, 1 to 255 bytes. Numbers are little-endian.</summary>
    public ReadOnlySpan<byte> Value { get; }

    /// <summary>The bytes of the value decoded as UTF-8, regardless of its type.</summary>
    public string Text => Encoding.UTF8.GetString(Value);

    /// <summary>The value as an unsigned 64-bit integer; 0 if it has another type.</summary>
    public ulong Unsigned64 => ValueKind == HeaderKind.Unsigned64 ? BinaryPrimitives.ReadUInt64LittleEndian(Value) : 0;

    /// <summary>The value as a signed 32-bit integer; 0 if it has another type.</summary>
    public int Signed32 => ValueKind == HeaderKind.Signed32 ? BinaryPrimitives.ReadInt32LittleEndian(Value) : 0;
}

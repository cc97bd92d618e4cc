using System.Buffers.Binary;
using System.Text;

namespace Chirps.Iggy.Protocol.Messages;

/// <summary>Encodes user headers with text keys. Servers keep the encoded bytes; other clients may not preserve the order.</summary>
public sealed class UserHeadersBuilder
{
    private readonly List<byte> _encoded = [];

    /// <summary>Adds a text value.</summary>
    /// <exception cref="ArgumentException">The key or value is empty or longer than 255 bytes.</exception>
    public UserHeadersBuilder Add(string key, string value) => Add(key, HeaderKind.Text, Encoding.UTF8.GetBytes(value));

    /// <summary>Adds a signed 32-bit integer.</summary>
    /// <exception cref="ArgumentException">The key is empty or longer than 255 bytes.</exception>
    public UserHeadersBuilder Add(string key, int value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, value);
        return Add(key, HeaderKind.Signed32, bytes);
    }

    /// <summary>Adds an unsigned 64-bit integer.</summary>
    /// <exception cref="ArgumentException">The key is empty or longer than 255 bytes.</exception>
    public UserHeadersBuilder Add(string key, ulong value)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, value);
        return Add(key, HeaderKind.Unsigned64, bytes);
    }

    /// <summary>Adds a value of any type.</summary>
    /// <param name="key">The key, 1 to 255 bytes of UTF-8.</param>
    /// <param name="kind">The type of the value.</param>
    /// <param name="value">The value, 1 to 255 bytes; for types of a fixed size, exactly that size.</param>
    /// <exception cref="ArgumentException">The key or value has an invalid length.</exception>
    public UserHeadersBuilder Add(string key, HeaderKind kind, ReadOnlySpan<byte> value)
    {
        var start = _encoded.Count;
        Append(HeaderKind.Text, Encoding.UTF8.GetBytes(key));
        Append(kind, value);
        if (!UserHeaders.AreValid(_encoded.Skip(start).ToArray()))
        {
            _encoded.RemoveRange(start, _encoded.Count - start);
            throw new ArgumentException($"The key or value of the header \"{key}\" has an invalid length.");
        }

        return this;
    }

    /// <summary>Returns the encoded headers.</summary>
    public byte[] ToArray() => [.. _encoded];

    private void Append(HeaderKind kind, ReadOnlySpan<byte> bytes)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, bytes.Length);
        _encoded.Add((byte)kind);
        _encoded.AddRange(length);
        _encoded.AddRange(bytes);
    }
}

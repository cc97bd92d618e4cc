using System.Buffers;
using System.Buffers.Binary;
using System.ComponentModel;
using System.Text;
using System.Text.Unicode;

namespace Chirps.Engine.Messaging;

/// <summary>Encodes and decodes the headers of a message. Each is <c>name length u8 | name | value length u16 | value</c>, big-endian, with the value in UTF-8.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HeaderBlock
{
    /// <summary>The maximum number of headers.</summary>
    public const int CountMax = 64;

    /// <summary>The maximum length of a name.</summary>
    public const int NameBytesMax = 128;

    /// <summary>The maximum size of all names and values together.</summary>
    public const int TextBytesMax = 8192;

    private const int LengthsBytes = 1 + 2;

    private static readonly SearchValues<byte> _nameBytes = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"u8);

    /// <summary>Encodes headers.</summary>
    /// <returns>The block; <see langword="null"/> if there is no header, or the headers break a rule of <see cref="IsValid"/>.</returns>
    public static byte[]? Encode(ReadOnlySpan<KeyValuePair<string, string>> headers)
    {
        var textBytes = 0L;
        foreach (var (name, value) in headers)
        {
            var nameBytes = Encoding.UTF8.GetByteCount(name);
            textBytes += nameBytes + (long)Encoding.UTF8.GetByteCount(value);
            if (nameBytes > NameBytesMax || textBytes > TextBytesMax)
            {
                return null;
            }
        }

        var block = new byte[textBytes + (headers.Length * LengthsBytes)];
        var rest = block.AsSpan();
        foreach (var (name, value) in headers)
        {
            var nameBytes = Encoding.UTF8.GetBytes(name, rest[1..]);
            var valueBytes = Encoding.UTF8.GetBytes(value, rest[(LengthsBytes + nameBytes)..]);
            rest[0] = (byte)nameBytes;
            BinaryPrimitives.WriteUInt16BigEndian(rest[(1 + nameBytes)..], (ushort)valueBytes);
            rest = rest[(LengthsBytes + nameBytes + valueBytes)..];
        }

        return IsValid(block) ? block : null;
    }

    /// <summary>Decodes a valid block.</summary>
    public static KeyValuePair<string, string>[] Decode(ReadOnlySpan<byte> block)
    {
        var count = 0;
        for (var rest = block; TryTake(ref rest, out _, out _);)
        {
            count++;
        }

        var headers = new KeyValuePair<string, string>[count];
        for (var index = 0; TryTake(ref block, out var name, out var value); index++)
        {
            headers[index] = new(Encoding.UTF8.GetString(name), Encoding.UTF8.GetString(value));
        }

        return headers;
    }

    /// <summary>Returns whether bytes are one or more headers within the limits, with different names of <c>[A-Za-z0-9._-]</c> and values in UTF-8. Never throws.</summary>
    public static bool IsValid(ReadOnlySpan<byte> block)
    {
        var count = 0;
        for (var rest = block; !rest.IsEmpty; count++)
        {
            var earlier = block[..^rest.Length];
            if (count == CountMax || !TryTake(ref rest, out var name, out var value))
            {
                return false;
            }

            if (!IsName(name) || !Utf8.IsValid(value) || Contains(earlier, name))
            {
                return false;
            }
        }

        return count > 0 && block.Length - (count * LengthsBytes) <= TextBytesMax;
    }

    /// <summary>Takes the next header from a block.</summary>
    /// <returns><see langword="false"/> at the end, or if the header is cut short.</returns>
    public static bool TryTake(scoped ref ReadOnlySpan<byte> block, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value)
    {
        name = value = default;
        if (block.IsEmpty || block.Length < LengthsBytes + block[0])
        {
            return false;
        }

        var valueStart = LengthsBytes + block[0];
        var end = valueStart + BinaryPrimitives.ReadUInt16BigEndian(block[(1 + block[0])..]);
        if (block.Length < end)
        {
            return false;
        }

        name = block.Slice(1, block[0]);
        value = block[valueStart..end];
        block = block[end..];
        return true;
    }

    /// <summary>Returns whether a header may have a name.</summary>
    public static bool IsName(ReadOnlySpan<byte> name) => name.Length is > 0 and <= NameBytesMax && !name.ContainsAnyExcept(_nameBytes);

    private static bool Contains(ReadOnlySpan<byte> block, ReadOnlySpan<byte> name)
    {
        while (TryTake(ref block, out var other, out _))
        {
            if (other.SequenceEqual(name))
            {
                return true;
            }
        }

        return false;
    }
}

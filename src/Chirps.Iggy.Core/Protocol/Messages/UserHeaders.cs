namespace Chirps.Iggy.Protocol.Messages;

/// <summary>
/// Enumerates encoded user headers with <c>foreach</c>, without allocating. The enumeration stops at malformed bytes; use
/// <see cref="AreValid"/> to detect them.
/// </summary>
public ref struct UserHeaders
{
    private WireReader _reader;
    private UserHeader _current;

    /// <summary>Starts before the first header.</summary>
    /// <param name="encoded">The encoded headers.</param>
    public UserHeaders(ReadOnlySpan<byte> encoded) => _reader = new WireReader(encoded);

    /// <summary>The current header.</summary>
    public readonly UserHeader Current => _current;

    /// <summary>Whether all bytes are read. After the enumeration, that means that none were malformed.</summary>
    internal readonly bool IsAtEnd => _reader.IsEmpty;

    /// <summary>Whether encoded headers are well-formed to the end.</summary>
    public static bool AreValid(ReadOnlySpan<byte> encoded)
    {
        var headers = new UserHeaders(encoded);
        while (headers.MoveNext())
        {
        }

        return headers.IsAtEnd;
    }

    /// <summary>Finds a header by its text key.</summary>
    /// <param name="encoded">The encoded headers.</param>
    /// <param name="key">The key in UTF-8.</param>
    /// <param name="header">The first header with this key.</param>
    /// <returns>Whether the key was found before the end or the first malformed byte.</returns>
    public static bool TryFind(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> key, out UserHeader header)
    {
        var headers = new UserHeaders(encoded);
        while (headers.MoveNext())
        {
            if (headers._current.KeyKind == HeaderKind.Text && headers._current.Key.SequenceEqual(key))
            {
                header = headers._current;
                return true;
            }
        }

        header = default;
        return false;
    }

    /// <summary>Returns the enumerator itself.</summary>
    public readonly UserHeaders GetEnumerator() => this;

    /// <summary>Advances to the next header.</summary>
    /// <returns><see langword="false"/> at the end or at malformed bytes.</returns>
    public bool MoveNext()
    {
        var reader = _reader;
        if (!TryReadSide(ref reader, out var keyKind, out var key) || !TryReadSide(ref reader, out var valueKind, out var value))
        {
            return false;
        }

        _reader = reader;
        _current = new UserHeader(keyKind, key, valueKind, value);
        return true;
    }

    private static bool TryReadSide(scoped ref WireReader reader, out HeaderKind kind, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        var read = reader.TryReadByte(out var raw) && reader.TryReadLongBytes(out bytes);
        kind = (HeaderKind)raw;
        return read && bytes.Length is > 0 and <= IggyLimits.NameBytesMax && raw > 0 && (Width(kind) is 0 || Width(kind) == bytes.Length);
    }

    private static int Width(HeaderKind kind) => kind switch
    {
        HeaderKind.Boolean or HeaderKind.Signed8 or HeaderKind.Unsigned8 => 1,
        HeaderKind.Signed16 or HeaderKind.Unsigned16 => 2,
        HeaderKind.Signed32 or HeaderKind.Unsigned32 or HeaderKind.Floating32 => 4,
        HeaderKind.Signed64 or HeaderKind.Unsigned64 or HeaderKind.Floating64 => 8,
        HeaderKind.Signed128 or HeaderKind.Unsigned128 => 16,
        _ => 0,
    };
}

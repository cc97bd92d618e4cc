using System.Security.Cryptography;

namespace Chirps.Base;

/// <summary>Creates ids as <see cref="Guid.NewGuid"/> does, which makes a system call for each. Thread-safe.</summary>
internal static class RandomIds
{
    private const int IdBytes = 16;

    [ThreadStatic]
    private static byte[]? _random;

    [ThreadStatic]
    private static int _left;

    public static Guid Next()
    {
        _random ??= new byte[64 * IdBytes];
        if (_left == 0)
        {
            RandomNumberGenerator.Fill(_random);
            _left = _random.Length;
        }

        _left -= IdBytes;
        var id = _random.AsSpan(_left, IdBytes);

        // The version and the variant of RFC 9562 section 5.4.
        (id[6], id[8]) = ((byte)((id[6] & 0x0F) | 0x40), (byte)((id[8] & 0x3F) | 0x80));
        return new Guid(id, bigEndian: true);
    }
}

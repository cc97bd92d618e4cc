using System.Text;

namespace Chirps.Node.Streams;

/// <summary>
/// The first bytes of a stream. The opener sends <c>1, length, name</c>.
/// The answer is <c>0</c>, or a <see cref="StreamFailure"/> with <c>length, text</c>. Everything after that belongs to the application.
/// </summary>
internal sealed class StreamOpening
{
    public const int NameBytesMax = 255;

    private const byte Version = 1;

    // version, length, name
    private readonly byte[] _bytes = new byte[2 + NameBytesMax];
    private int _count;

    /// <exception cref="ArgumentException">The name does not have 1 to 255 bytes of UTF-8.</exception>
    public static byte[] Write(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        var length = Encoding.UTF8.GetByteCount(name);
        return length is > 0 and <= NameBytesMax
            ? [Version, (byte)length, .. Encoding.UTF8.GetBytes(name)]
            : throw new ArgumentException($"The name of a stream has 1 to {NameBytesMax} bytes of UTF-8.", nameof(name));
    }

    public static byte[] WriteRefusal(StreamFailure reason, string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        var length = Math.Min(bytes.Length, byte.MaxValue);
        return [(byte)reason, (byte)length, .. bytes.AsSpan(0, length)];
    }

    /// <summary>Reads bytes until the name is complete.</summary>
    /// <param name="data">The received bytes; afterwards those that follow the name.</param>
    /// <param name="name">The name, or <see langword="null"/> while bytes are missing.</param>
    /// <returns><see langword="false"/> if this is not the beginning of a stream.</returns>
    public bool TryTake(ref ReadOnlySpan<byte> data, out string? name)
    {
        name = null;
        while (!data.IsEmpty && name is null)
        {
            _bytes[_count++] = data[0];
            data = data[1..];
            if (_bytes[0] != Version || (_count == 2 && _bytes[1] == 0))
            {
                return false;
            }

            name = _count > 2 && _count == _bytes[1] + 2 ? Encoding.UTF8.GetString(_bytes, 2, _bytes[1]) : null;
        }

        return true;
    }
}

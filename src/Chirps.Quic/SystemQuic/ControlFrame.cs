using System.Buffers.Binary;
using System.Text;
using NetStream = System.Net.Quic.QuicStream;

namespace Chirps.Quic.SystemQuic;

/// <summary>A message on the control stream. System.Net.Quic transmits no reason with a close, and
/// does not report whether the peer accepted a certificate.</summary>
/// <param name="Kind">The kind of message.</param>
/// <param name="Code">An error code, or the number of a <see cref="PeerRefusal"/>.</param>
/// <param name="Text">A text for people, at most 256 bytes of UTF-8.</param>
internal readonly record struct ControlFrame(ControlFrameKind Kind, ulong Code, string Text)
{
    private const int TextBytesMax = 256;
    private const int HeaderBytes = 1 + 8 + 2;

    /// <summary>Returns the encoded frame: kind, code and length of the text, big endian, then the text.</summary>
    public byte[] Encode()
    {
        var buffer = new byte[HeaderBytes + TextBytesMax];
        Encoding.UTF8.GetEncoder().Convert(Text, buffer.AsSpan(HeaderBytes), flush: true, out _, out var length, out _);
        buffer[0] = (byte)Kind;
        BinaryPrimitives.WriteUInt64BigEndian(buffer.AsSpan(1), Code);
        BinaryPrimitives.WriteUInt16BigEndian(buffer.AsSpan(9), (ushort)length);
        return buffer[..(HeaderBytes + length)];
    }

    /// <summary>Reads one frame.</summary>
    /// <returns>Null when the stream ended or does not hold a frame.</returns>
    /// <exception cref="System.Net.Quic.QuicException">The connection ended.</exception>
    public static async Task<ControlFrame?> ReadAsync(NetStream stream)
    {
        var header = new byte[HeaderBytes];
        if (await stream.ReadAtLeastAsync(header, HeaderBytes, throwOnEndOfStream: false).ConfigureAwait(true) < HeaderBytes)
        {
            return null;
        }

        var frame = new byte[HeaderBytes + BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(9))];
        header.CopyTo(frame, 0);
        var text = frame.AsMemory(HeaderBytes);
        return await stream.ReadAtLeastAsync(text, text.Length, throwOnEndOfStream: false).ConfigureAwait(true) == text.Length && TryRead(frame, out var read) ? read : null;
    }

    /// <summary>Reads the bytes of one frame.</summary>
    public static bool TryRead(ReadOnlySpan<byte> source, out ControlFrame frame)
    {
        frame = default;
        if (source.Length is < HeaderBytes or > HeaderBytes + TextBytesMax || !Enum.IsDefined((ControlFrameKind)source[0])
            || BinaryPrimitives.ReadUInt16BigEndian(source[9..]) != source.Length - HeaderBytes)
        {
            return false;
        }

        var words = PeerText.Printable(Encoding.UTF8.GetString(source[HeaderBytes..]));
        frame = new ControlFrame((ControlFrameKind)source[0], BinaryPrimitives.ReadUInt64BigEndian(source[1..]), words);
        return true;
    }
}

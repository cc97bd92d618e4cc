using System.Buffers.Binary;

namespace Chirps.Quic.Tcp;

/// <summary>The frames inside TLS: a header of eight bytes (kind 1, length 2, stream 5), then the content.</summary>
internal static class TcpFrame
{
    public const int HeaderBytes = 8;

    /// <summary>Maximum content of a frame: with its header it fits into one TLS record.</summary>
    public const int ContentMax = 16_000;

    /// <summary>Means all streams, or none.</summary>
    public const long NoStream = (1L << 40) - 1;

    public static void Write(Span<byte> target, TcpFrameKind kind, int length, long stream)
        => BinaryPrimitives.WriteUInt64BigEndian(target, ((ulong)kind << 56) | ((ulong)length << 40) | (ulong)stream);

    public static (TcpFrameKind Kind, int Length, long Stream) Read(ReadOnlySpan<byte> source)
    {
        var header = BinaryPrimitives.ReadUInt64BigEndian(source);
        return ((TcpFrameKind)(header >> 56), (int)(header >> 40) & 0xFFFF, (long)header & NoStream);
    }
}

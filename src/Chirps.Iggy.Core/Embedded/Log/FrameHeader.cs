using System.Buffers.Binary;
using System.IO.Hashing;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The header of a frame, which holds the messages of one append on disk. The header and each message have their own checksums.</summary>
/// <param name="BodyBytes">Size of the messages; 0 if <see cref="PartitionLog.CompactAsync"/> removed them and kept only their offsets.</param>
/// <param name="Count">Number of messages, at least one.</param>
/// <param name="BaseOffset">Offset of the first message.</param>
/// <param name="Timestamp">When the messages were stored, in microseconds since 1970; never lower than in the previous frame.</param>
/// <param name="DurableOffset">
/// All messages below this offset were on stable storage when the frame was written. This distinguishes damage from an
/// interrupted write: unreadable messages below it were stored once.
/// </param>
internal readonly record struct FrameHeader(int BodyBytes, uint Count, ulong BaseOffset, ulong Timestamp, ulong DurableOffset)
{
    /// <summary>Size of the header.</summary>
    public const int Bytes = 48;

    private const uint Magic = 0x31464C43;
    private const int BodyBytesAt = 4;
    private const int BaseOffsetAt = 8;
    private const int TimestampAt = 16;
    private const int DurableOffsetAt = 24;
    private const int CountAt = 32;
    private const int ReservedAt = 36;
    private const int ChecksumAt = 40;

    /// <summary>The first bytes of every frame: "CLF1".</summary>
    public static ReadOnlySpan<byte> MagicBytes => "CLF1"u8;

    /// <summary>Offset after the last message.</summary>
    public ulong NextOffset => BaseOffset + Count;

    /// <summary>Whether the messages were removed.</summary>
    public bool IsEmpty => BodyBytes == 0;

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[BodyBytesAt..], BodyBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[BaseOffsetAt..], BaseOffset);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[TimestampAt..], Timestamp);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[DurableOffsetAt..], DurableOffset);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CountAt..], Count);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[ReservedAt..], 0);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[ChecksumAt..], XxHash3.HashToUInt64(bytes[..ChecksumAt]));
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out FrameHeader header)
    {
        header = default;
        if (bytes.Length < Bytes
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt64LittleEndian(bytes[ChecksumAt..]) != XxHash3.HashToUInt64(bytes[..ChecksumAt]))
        {
            return false;
        }

        header = new FrameHeader(
            BinaryPrimitives.ReadInt32LittleEndian(bytes[BodyBytesAt..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[CountAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[BaseOffsetAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[TimestampAt..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[DurableOffsetAt..]));
        return header.Count > 0 && (header.IsEmpty || header.BodyBytes >= (long)header.Count * StoredMessage.HeaderBytes);
    }

    /// <summary>Returns whether bytes are an intact header of a later format, such as <c>CLF2</c>. The checksum covers the magic bytes, so damage does not look like that.</summary>
    public static bool IsNewer(ReadOnlySpan<byte> bytes)
        => bytes.Length >= Bytes && bytes.StartsWith(MagicBytes[..^1]) && !bytes.StartsWith(MagicBytes)
            && BinaryPrimitives.ReadUInt64LittleEndian(bytes[ChecksumAt..]) == XxHash3.HashToUInt64(bytes[..ChecksumAt]);

    /// <summary>Whether a body matches this header: the right number of messages, each intact and at its offset.</summary>
    public bool Matches(ReadOnlySpan<byte> body)
    {
        var rest = body;
        for (var index = 0U; index < Count && !IsEmpty; index++)
        {
            if (!StoredMessage.TrySize(rest, out var size) || size > rest.Length || StoredMessage.Offset(rest) != BaseOffset + index || !StoredMessage.IsIntact(rest[..size]))
            {
                return false;
            }

            rest = rest[size..];
        }

        return rest.IsEmpty;
    }
}

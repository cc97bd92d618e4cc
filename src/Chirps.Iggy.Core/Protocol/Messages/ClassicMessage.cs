using System.Buffers.Binary;
using System.IO.Hashing;

namespace Chirps.Iggy.Protocol.Messages;

/// <summary>A message in the classic layout: a 64-byte header, the payload, the user headers.</summary>
internal static class ClassicMessage
{
    /// <summary>Size of the header.</summary>
    public const int HeaderBytes = 64;

    /// <summary>Size of an index entry in a send.</summary>
    public const int IndexBytes = 16;

    // The header, little-endian:
    //    0  checksum u64, of everything after it   32  broker time u64      48  length of the user headers u32
    //    8  id u128                                40  producer time u64    52  length of the payload u32
    //   24  offset u64                                                      56  reserved u64, 0
    private const int IdAt = 8;
    private const int OffsetAt = 24;
    private const int TimestampAt = 32;
    private const int OriginAt = 40;
    private const int HeadersLengthAt = 48;
    private const int PayloadLengthAt = 52;
    private const int ReservedAt = 56;

    /// <summary>Returns the encoded size of a message.</summary>
    public static int SizeOf(in MessageView message) => HeaderBytes + message.Payload.Length + message.UserHeaders.Length;

    /// <summary>Appends a message and computes its checksum.</summary>
    public static void Write(WireBuffer buffer, in MessageView message)
    {
        var bytes = buffer.Take(SizeOf(message));
        WriteHeader(bytes, message);
        message.Payload.CopyTo(bytes[HeaderBytes..]);
        message.UserHeaders.CopyTo(bytes[(HeaderBytes + message.Payload.Length)..]);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, ChecksumOf(bytes));
    }

    /// <summary>Reads the message at the start of a span.</summary>
    /// <param name="bytes">The message and any bytes after it.</param>
    /// <param name="size">Size of the message.</param>
    /// <param name="message">The message; its checksum is not verified.</param>
    /// <returns>Ok, or the first error found.</returns>
    public static IggyStatus TryRead(ReadOnlySpan<byte> bytes, out int size, out MessageView message)
    {
        size = 0;
        message = default;
        if (bytes.Length < HeaderBytes)
        {
            return IggyStatus.TooSmallMessage;
        }

        var headersLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[HeadersLengthAt..]);
        var payloadLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[PayloadLengthAt..]);
        if (payloadLength > IggyLimits.PayloadBytesMax)
        {
            return IggyStatus.PayloadTooBig;
        }

        if (headersLength > IggyLimits.UserHeadersBytesMax)
        {
            return IggyStatus.HeadersTooBig;
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(bytes[ReservedAt..]) != 0)
        {
            return IggyStatus.ReservedNotZero;
        }

        if ((uint)(bytes.Length - HeaderBytes) < payloadLength + headersLength)
        {
            return IggyStatus.InvalidMessagesSize;
        }

        size = HeaderBytes + (int)payloadLength + (int)headersLength;
        message = new MessageView
        {
            Checksum = BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            Id = BinaryPrimitives.ReadUInt128LittleEndian(bytes[IdAt..]),
            Offset = BinaryPrimitives.ReadUInt64LittleEndian(bytes[OffsetAt..]),
            BrokerMicroseconds = BinaryPrimitives.ReadUInt64LittleEndian(bytes[TimestampAt..]),
            OriginMicroseconds = BinaryPrimitives.ReadUInt64LittleEndian(bytes[OriginAt..]),
            Payload = bytes.Slice(HeaderBytes, (int)payloadLength),
            UserHeaders = bytes.Slice(HeaderBytes + (int)payloadLength, (int)headersLength),
        };
        return IggyStatus.Ok;
    }

    /// <summary>Computes the checksum of a complete message, over everything after the checksum field.</summary>
    public static ulong ChecksumOf(ReadOnlySpan<byte> message) => XxHash3.HashToUInt64(message[IdAt..]);

    /// <summary>Writes a header. The checksum stays 0.</summary>
    public static void WriteHeader(Span<byte> header, in MessageView message)
    {
        header[..HeaderBytes].Clear();
        BinaryPrimitives.WriteUInt128LittleEndian(header[IdAt..], message.Id);
        BinaryPrimitives.WriteUInt64LittleEndian(header[OffsetAt..], message.Offset);
        BinaryPrimitives.WriteUInt64LittleEndian(header[TimestampAt..], message.BrokerMicroseconds);
        BinaryPrimitives.WriteUInt64LittleEndian(header[OriginAt..], message.OriginMicroseconds);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeadersLengthAt..], (uint)message.UserHeaders.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[PayloadLengthAt..], (uint)message.Payload.Length);
    }
}

using System.Buffers.Binary;
using System.IO.Hashing;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The form in which messages are stored, identical to that in a classic poll response: a 64-byte header, the payload, the user headers.</summary>
internal static class StoredMessage
{
    /// <summary>Size of the header.</summary>
    public const int HeaderBytes = 64;

    // The fields that the log needs. ClassicMessage defines the complete layout.
    private const int IdAt = 8;
    private const int OffsetAt = 24;
    private const int TimestampAt = 32;
    private const int UserHeadersLengthAt = 48;
    private const int PayloadLengthAt = 52;

    /// <summary>Creates a message with a payload, without an id or user headers.</summary>
    public static byte[] Wrap(ReadOnlySpan<byte> payload)
    {
        var message = new byte[HeaderBytes + payload.Length];
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(PayloadLengthAt), payload.Length);
        payload.CopyTo(message.AsSpan(HeaderBytes));
        return message;
    }

    /// <summary>Reads the size of the message at the start of the bytes, which may contain only a part of it.</summary>
    /// <returns><see langword="false"/> if the header is incomplete or its lengths are invalid.</returns>
    public static bool TrySize(ReadOnlySpan<byte> bytes, out int size)
    {
        size = 0;
        if (bytes.Length < HeaderBytes)
        {
            return false;
        }

        var total = HeaderBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(bytes[UserHeadersLengthAt..]) + BinaryPrimitives.ReadUInt32LittleEndian(bytes[PayloadLengthAt..]);
        size = (int)Math.Min(total, int.MaxValue);
        return total <= int.MaxValue;
    }

    public static UInt128 Id(ReadOnlySpan<byte> message) => BinaryPrimitives.ReadUInt128LittleEndian(message[IdAt..]);

    /// <summary>
    /// Whether a message is stored only once under its id. Chirps marks such messages with a header. Other Iggy clients may send
    /// the same message object twice and mean two messages, so an id alone is not sufficient.
    /// </summary>
    /// <param name="message">The message, without any bytes after it.</param>
    public static bool IsRepeatable(ReadOnlySpan<byte> message)
        => Id(message) != UInt128.Zero && UserHeaders.TryFind(message[(HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(message[PayloadLengthAt..]))..], "chirps.id"u8, out _);

    public static ulong Offset(ReadOnlySpan<byte> message) => BinaryPrimitives.ReadUInt64LittleEndian(message[OffsetAt..]);

    /// <summary>Returns when a message was stored, in microseconds since 1970.</summary>
    public static ulong Timestamp(ReadOnlySpan<byte> message) => BinaryPrimitives.ReadUInt64LittleEndian(message[TimestampAt..]);

    /// <summary>Sets the fields that the server assigns, and the checksum.</summary>
    public static void Stamp(Span<byte> message, UInt128 id, ulong offset, ulong timestamp)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(message[IdAt..], id);
        BinaryPrimitives.WriteUInt64LittleEndian(message[OffsetAt..], offset);
        BinaryPrimitives.WriteUInt64LittleEndian(message[TimestampAt..], timestamp);
        BinaryPrimitives.WriteUInt64LittleEndian(message, XxHash3.HashToUInt64(message[IdAt..]));
    }

    /// <summary>Whether the message matches its checksum.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> message) => BinaryPrimitives.ReadUInt64LittleEndian(message) == XxHash3.HashToUInt64(message[IdAt..]);
}

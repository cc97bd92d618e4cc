using System.Buffers.Binary;

namespace Chirps.Node.Raft;

/// <summary>
/// The messages between the sender and the receiver of a snapshot, as requests and answers on the bulk lane; numbers are big-endian. Request: id (16),
/// offset (8; for an offer, the length), CRC-32C of the metadata or bytes (4), kind (1), then metadata or bytes. Answer: status (1), number of received bytes (8).
/// </summary>
internal static class RaftSnapshotCodec
{
    public const int HeaderBytes = 29;
    public const int MetadataBytesMax = 64 * 1024;
    public const int AnswerBytes = 9;

    public const byte Offer = 1;
    public const byte Chunk = 2;

    /// <summary>Writes the header of a request. The content must already follow the space for the header, because the header contains its checksum.</summary>
    public static void WriteHeader(Span<byte> request, byte kind, Guid id, long offset)
    {
        id.TryWriteBytes(request, bigEndian: true, out _);
        BinaryPrimitives.WriteInt64BigEndian(request[16..], offset);
        BinaryPrimitives.WriteUInt32BigEndian(request[24..], Crc32C.Of(request[HeaderBytes..]));
        request[28] = kind;
    }

    /// <summary>Reads a request.</summary>
    /// <returns>Whether it is valid and undamaged.</returns>
    public static bool TryRead(ReadOnlyMemory<byte> request, out (byte Kind, Guid Id, long Offset, ReadOnlyMemory<byte> Content) part)
    {
        part = default;
        if (request.Length < HeaderBytes)
        {
            return false;
        }

        var bytes = request.Span;
        part = (bytes[28], new Guid(bytes[..16], bigEndian: true), BinaryPrimitives.ReadInt64BigEndian(bytes[16..]), request[HeaderBytes..]);
        return part.Kind is Offer or Chunk && part.Offset >= 0 && BinaryPrimitives.ReadUInt32BigEndian(bytes[24..]) == Crc32C.Of(bytes[HeaderBytes..]);
    }

    public static byte[] Refuse() => WriteAnswer(RaftSnapshotStatus.Refused, 0);

    public static byte[] WriteAnswer(RaftSnapshotStatus status, long received)
    {
        var answer = new byte[AnswerBytes];
        answer[0] = (byte)status;
        BinaryPrimitives.WriteInt64BigEndian(answer.AsSpan(1), received);
        return answer;
    }

    public static bool TryReadAnswer(ReadOnlySpan<byte> answer, out RaftSnapshotStatus status, out long received)
    {
        (status, received) = (default, 0);
        if (answer.Length != AnswerBytes || answer[0] is < (byte)RaftSnapshotStatus.Continue or > (byte)RaftSnapshotStatus.NotOffered)
        {
            return false;
        }

        (status, received) = ((RaftSnapshotStatus)answer[0], BinaryPrimitives.ReadInt64BigEndian(answer[1..]));
        return received >= 0;
    }
}

/// <summary>The answers of the receiver of a snapshot. The numbers are part of the wire format.</summary>
internal enum RaftSnapshotStatus : byte
{
    /// <summary>The sender continues after the received bytes.</summary>
    Continue = 1,

    /// <summary>All bytes were received, and the snapshot was accepted.</summary>
    Complete = 2,

    /// <summary>The snapshot is not wanted, or invalid.</summary>
    Refused = 3,

    /// <summary>The snapshot was not offered to this process, or was replaced by another one. The sender must offer it again.</summary>
    NotOffered = 4,
}

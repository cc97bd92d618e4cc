using System.Buffers.Binary;

namespace Chirps.Consensus.Storage;

/// <summary>
/// Encodes the batches in a log file. A batch consists of the length of the records and a CRC-32C of everything after it (4 bytes each), the number of the batch (8 bytes), and the
/// records. It is either completely valid or ignored. The numbers continue across files. A batch is started only when the previous one is on stable storage, so a valid batch after an
/// invalid one proves that the invalid one was damaged later, and is not just an incomplete write.
/// </summary>
internal static class LogBatches
{
    /// <summary>The size of the length, the checksum and the number.</summary>
    public const int HeaderBytes = (2 * sizeof(int)) + sizeof(ulong);

    /// <summary>Starts a batch in an empty writer. The records follow.</summary>
    public static void Begin(FieldWriter writer, ulong number)
    {
        writer.Int32(0);
        writer.Int32(0);
        writer.UInt64(number);
    }

    /// <summary>Completes the batch in the writer.</summary>
    /// <returns>Whether there is anything to write. A batch without records is not written.</returns>
    public static bool TrySeal(FieldWriter writer)
    {
        writer.PatchUInt32(0, (uint)(writer.Length - HeaderBytes));
        writer.PatchUInt32(sizeof(int), Crc32C.Of(writer.Written.Span[(2 * sizeof(int))..]));
        return writer.Length > HeaderBytes;
    }

    /// <summary>Reads the batch at the start of a buffer.</summary>
    /// <returns>Whether the batch is valid.</returns>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, out ulong number, out ReadOnlyMemory<byte> records)
    {
        (number, records) = (0, default);
        if (bytes.Length <= HeaderBytes)
        {
            return false;
        }

        var header = bytes.Span;
        var length = BinaryPrimitives.ReadInt32LittleEndian(header);
        if (length <= 0 || length > bytes.Length - HeaderBytes || !IsSealed(header, length))
        {
            return false;
        }

        number = NumberOf(header);
        records = bytes.Slice(HeaderBytes, length);
        return number > 0;
    }

    /// <summary>Returns the position of the first valid batch with a number greater than <paramref name="number"/>; -1 if there is none.</summary>
    public static int FindLater(ReadOnlySpan<byte> bytes, ulong number)
    {
        for (var position = 0; bytes.Length > HeaderBytes; bytes = bytes[1..], position++)
        {
            // A file never has this many batches. The check avoids computing a checksum at most positions.
            var length = BinaryPrimitives.ReadInt32LittleEndian(bytes);
            if (length > 0 && length <= bytes.Length - HeaderBytes && NumberOf(bytes) > number && NumberOf(bytes) - number <= uint.MaxValue && IsSealed(bytes, length))
            {
                return position;
            }
        }

        return -1;
    }

    /// <summary>Returns whether bytes can begin a batch, without its checksum. No log reaches 2^48 batches.</summary>
    public static bool MayBeHeader(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadInt32LittleEndian(header) > 0 && NumberOf(header) is > 0 and < 1UL << 48;

    private static ulong NumberOf(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadUInt64LittleEndian(header[(2 * sizeof(int))..]);

    private static bool IsSealed(ReadOnlySpan<byte> header, int length)
        => Crc32C.Of(header.Slice(2 * sizeof(int), sizeof(ulong) + length)) == BinaryPrimitives.ReadUInt32LittleEndian(header[sizeof(int)..]);
}

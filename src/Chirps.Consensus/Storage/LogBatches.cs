namespace Chirps.Consensus.Storage;

/// <summary>
/// Encodes the batches in a log file. A batch consists of the length of the records and a CRC-32C of everything after it (4 bytes each), the number of the batch (8 bytes), and the
/// records. It is either completely valid or ignored. The numbers continue across files. A batch is started only when the previous one is on stable storage, so a valid batch after an
/// invalid one proves that the invalid one was damaged later, and is not just an incomplete write.
/// </summary>
internal static class LogBatches
{
    /// <summary>The position of the number, with which the checksum begins.</summary>
    public const int CheckedFrom = 2 * sizeof(int);

    /// <summary>The size of the length, the checksum and the number.</summary>
    public const int HeaderBytes = CheckedFrom + sizeof(ulong);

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
        writer.PatchUInt32(sizeof(int), Crc32C.Of(writer.Written.Span[CheckedFrom..]));
        return writer.Length > HeaderBytes;
    }
}

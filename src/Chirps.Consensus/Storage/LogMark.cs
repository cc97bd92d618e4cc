using System.Buffers.Binary;

namespace Chirps.Consensus.Storage;

/// <summary>How far a log is known to be complete. Without it, a log that was cut would look like one with an interrupted write.</summary>
/// <remarks>
/// It is overwritten after each sync of the log, but is not synced then. So it is exact after a kill, and can be older or unreadable after a power failure.
/// The file has the two numbers (8 bytes each), the flag (1 byte) and a CRC-32C of them.
/// </remarks>
/// <param name="OldestFile">The number of the oldest file that is needed.</param>
/// <param name="NextBatch">All batches before this one were on stable storage.</param>
/// <param name="IsClosed">Whether the log was closed, so that no later batch was written.</param>
internal readonly record struct LogMark(long OldestFile, ulong NextBatch, bool IsClosed)
{
    public const int Bytes = ChecksumAt + sizeof(uint);

    private const int FlagAt = 2 * sizeof(long);
    private const int ChecksumAt = FlagAt + 1;

    public static string PathIn(string directory) => Path.Combine(directory, "end.mark");

    /// <returns>The mark; <see langword="null"/> if it is damaged, or missing as in the logs of 0.4.0.</returns>
    public static LogMark? Read(string directory)
    {
        ReadOnlySpan<byte> bytes = FileIdentity.IsMissing(PathIn(directory)) ? [] : SmallFile.TryReadBytes(PathIn(directory));
        return bytes.Length == Bytes && Crc32C.Of(bytes[..ChecksumAt]) == BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumAt..])
            ? new LogMark(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt64LittleEndian(bytes[sizeof(long)..]), bytes[FlagAt] == 1)
            : null;
    }

    public void WriteTo(IDataFile file)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, OldestFile);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[sizeof(long)..], NextBatch);
        bytes[FlagAt] = Convert.ToByte(IsClosed);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[ChecksumAt..], Crc32C.Of(bytes[..ChecksumAt]));
        file.Write(bytes, 0);
    }
}

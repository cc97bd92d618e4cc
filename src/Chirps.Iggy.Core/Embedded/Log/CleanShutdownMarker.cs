using System.Buffers.Binary;
using System.IO.Hashing;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The file that records the end of the log at a clean stop. With it, damage at the very end is not mistaken for an interrupted write.</summary>
internal static class CleanShutdownMarker
{
    public const string Name = "end.mark";
    private const string NewName = "end.mark.new";

    // "end_mark" in ASCII. Distinguishes the checksum of a mark from that of any other eight bytes.
    private const ulong Salt = 0x6B72616D5F646E65;

    // Next offset u64 and its checksum u64, which is all that 0.1 and 0.2 wrote; then length of the last segment i64 and checksum of everything before it u64.
    private const int OffsetBytes = 16;
    private const int PositionAt = 16;
    private const int ChecksumAt = 24;
    private const int Bytes = 32;

    /// <summary>Returns the offset below which everything was on stable storage at the last clean stop; 0 if unknown.</summary>
    public static ulong Read(DiskDirectory directory)
    {
        Span<byte> mark = stackalloc byte[Bytes];
        return OffsetIn(mark[..Read(directory, mark)]);
    }

    /// <inheritdoc cref="Read(DiskDirectory)"/>
    public static ulong Read(Stream content)
    {
        Span<byte> mark = stackalloc byte[Bytes];
        return OffsetIn(mark[..content.ReadAtLeast(mark, Bytes, throwOnEndOfStream: false)]);
    }

    /// <summary>Returns the next offset and the length of the last segment at the last clean stop; <see langword="null"/> if unknown.</summary>
    public static (ulong NextOffset, long Position)? ReadEnd(DiskDirectory directory)
    {
        Span<byte> mark = stackalloc byte[Bytes];
        return Read(directory, mark) == Bytes && IsIntact(mark, ChecksumAt)
            ? (BinaryPrimitives.ReadUInt64LittleEndian(mark), BinaryPrimitives.ReadInt64LittleEndian(mark[PositionAt..]))
            : null;
    }

    /// <summary>Whether the file exists and fails its checksum.</summary>
    public static bool IsDamaged(DiskDirectory directory)
    {
        Span<byte> mark = stackalloc byte[Bytes];
        return Read(directory, mark) switch
        {
            OffsetBytes => !IsIntact(mark, sizeof(ulong)),
            Bytes => !IsIntact(mark, ChecksumAt),
            _ => File.Exists(directory.PathOf(Name)),
        };
    }

    /// <summary>Returns the content of the file. Without a position, it only says that the log reaches at least to the offset.</summary>
    public static byte[] Encode(ulong nextOffset, long position = -1)
    {
        Span<byte> mark = stackalloc byte[Bytes];
        BinaryPrimitives.WriteUInt64LittleEndian(mark, nextOffset);
        Seal(mark, sizeof(ulong));
        BinaryPrimitives.WriteInt64LittleEndian(mark[PositionAt..], position);
        Seal(mark, ChecksumAt);
        return mark.ToArray();
    }

    public static void Write(DiskDirectory directory, ulong nextOffset, long position)
    {
        if (ReadEnd(directory) == (nextOffset, position))
        {
            return;
        }

        directory.Delete(NewName);
        using (var file = directory.Create(NewName))
        {
            file.Write(Encode(nextOffset, position), 0);
            file.Sync();
        }

        directory.Rename(NewName, Name);
        directory.Sync();
    }

    private static int Read(DiskDirectory directory, Span<byte> mark)
    {
        if (FileIdentity.IsMissing(directory.PathOf(Name)))
        {
            return 0;
        }

        using var file = directory.Open(Name);
        return file.Read(mark, 0);
    }

    private static ulong OffsetIn(ReadOnlySpan<byte> mark) => mark.Length >= OffsetBytes && IsIntact(mark, sizeof(ulong)) ? BinaryPrimitives.ReadUInt64LittleEndian(mark) : 0;

    private static void Seal(Span<byte> mark, int length) => BinaryPrimitives.WriteUInt64LittleEndian(mark[length..], Checksum(mark[..length]));

    private static bool IsIntact(ReadOnlySpan<byte> mark, int length) => BinaryPrimitives.ReadUInt64LittleEndian(mark[length..]) == Checksum(mark[..length]);

    private static ulong Checksum(ReadOnlySpan<byte> bytes) => XxHash3.HashToUInt64(bytes) ^ Salt;
}

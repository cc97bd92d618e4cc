using System.Buffers.Binary;

namespace Chirps.Channels.Timed.Core;

/// <summary>The id of a delayed message: a UUID of version 7 whose time is the due time. So an id alone leads to the channel of its day.</summary>
internal static class DelayedId
{
    private const int Version = 7;

    /// <summary>Returns the due time, in milliseconds since 1970.</summary>
    public static long DueOf(Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        return (long)(BinaryPrimitives.ReadUInt64BigEndian(bytes) >> 16);
    }

    public static DateTimeOffset DueAt(Guid id) => DateTimeOffset.FromUnixTimeMilliseconds(DueOf(id));

    public static bool IsValid(Guid id) => id.Version == Version && DueOf(id) <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
}

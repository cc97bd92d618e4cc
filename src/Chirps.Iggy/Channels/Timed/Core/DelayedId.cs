using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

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

    /// <summary>Returns an id with the time of another one, which is the same for each repeat of a message whose sender has chosen its id.</summary>
    /// <remarks>The payload counts, so that a message that replaces a canceled one is not taken for its repeat.</remarks>
    public static Guid Derive(Guid timed, string channel, Guid messageId, ReadOnlySpan<byte> payload)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes($"{messageId} {channel}\0"));
        hash.AppendData(payload);
        var digest = hash.GetHashAndReset();

        // The time, the version and the variant stay.
        var bytes = timed.ToByteArray(bigEndian: true);
        bytes[6] = (byte)((Version << 4) | (digest[6] & 0x0F));
        bytes[7] = digest[7];
        bytes[8] = (byte)(0x80 | (digest[8] & 0x3F));
        digest.AsSpan(9, 7).CopyTo(bytes.AsSpan(9));
        return new Guid(bytes, bigEndian: true);
    }

    public static bool IsValid(Guid id) => id.Version == Version && DueOf(id) <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
}

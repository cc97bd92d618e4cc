using System.Buffers.Binary;

namespace Chirps.Consensus.Sessions;

/// <summary>The id of a session contains its lease time. So the time reaches every later leader, even through the logs and snapshots of voters that do not know about it.</summary>
/// <remarks>The id is a UUID of version 8 whose first field is the time in milliseconds. Version 0.3.0 uses random UUIDs, of version 4.</remarks>
internal static class SessionId
{
    private const int Version = 8;
    private const int VersionByte = 7;

    /// <param name="leaseTime">The lease time, which is rounded up to milliseconds.</param>
    /// <param name="random">Supplies the other bits.</param>
    public static Guid Create(TimeSpan leaseTime, Guid random)
    {
        var bytes = random.ToByteArray();
        BinaryPrimitives.WriteInt32LittleEndian(bytes, (int)Math.Ceiling(leaseTime.TotalMilliseconds));
        bytes[VersionByte] = (byte)((Version << 4) | (bytes[VersionByte] & 0x0F));
        return new Guid(bytes);
    }

    /// <returns>The lease time; <see langword="null"/> if the id contains none.</returns>
    public static TimeSpan? LeaseTimeOf(Guid id)
    {
        if (id.Version != Version)
        {
            return null;
        }

        Span<byte> bytes = stackalloc byte[16];
        _ = id.TryWriteBytes(bytes);
        return TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(bytes));
    }
}

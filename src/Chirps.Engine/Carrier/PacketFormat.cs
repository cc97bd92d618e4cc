using System.Buffers.Binary;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Carrier;

/// <summary>The envelope of a membership datagram on plain UDP. <c>docs/contributors/wire-format.md</c> describes every byte.</summary>
/// <remarks>Reading never throws and never allocates, whatever the input.</remarks>
internal static class PacketFormat
{
    /// <summary>The first byte. Its bit 0x40 is clear; QUIC packets normally set that bit (RFC 9000, sections 17.2 and 17.3).</summary>
    public const byte Magic = 0x3C;

    /// <summary>The only version of the format.</summary>
    public const int Version = 1;

    /// <summary>The length of the header in bytes.</summary>
    public const int HeaderBytes = 24;

    /// <summary>The length of the authentication tag in bytes (RFC 8439, section 2.8).</summary>
    public const int TagBytes = 16;

    /// <summary>The length of the checksum at the end, in bytes.</summary>
    public const int ChecksumBytes = 2;

    /// <summary>The bytes a packet adds to the membership datagram.</summary>
    public const int OverheadBytes = HeaderBytes + TagBytes + ChecksumBytes;

    /// <summary>The largest value of a generation or a counter.</summary>
    public const ulong FieldMax = (1UL << 48) - 1;

    /// <summary>The length of the additional authenticated data: header, cluster, receiver.</summary>
    public const int AssociatedBytes = HeaderBytes + 8 + 8;

    /// <summary>The length of the shortest membership datagram: header, cluster and generation.</summary>
    private const int DatagramBytesMin = SwimCodec.HeaderBytes + 8 + 8;

    // Offsets in the membership datagram (see SwimCodec): the hash of the sender's name, and its generation after header and cluster.
    private const int InnerSenderOffset = 4;
    private const int InnerGenerationOffset = SwimCodec.HeaderBytes + 8;
    private const int FlagBound = 1;

    /// <summary>Writes a header into the first <see cref="HeaderBytes"/> bytes.</summary>
    public static void WriteHeader(Span<byte> packet, in PacketHeader header)
    {
        //    0  magic u8              3  cluster tag u8          12  generation u48
        //    1  version, flags u4+u4  4  hash of the sender u64  18  counter u48
        //    2  key id u8
        packet[0] = Magic;
        packet[1] = (byte)((Version << 4) | (header.IsBound ? FlagBound : 0));
        packet[2] = header.Key;
        packet[3] = header.ClusterTag;
        BinaryPrimitives.WriteUInt64BigEndian(packet[4..], header.Sender);
        WriteUInt48(packet[12..], header.Generation);
        WriteUInt48(packet[18..], header.Counter);
    }

    /// <summary>Completes a packet: writes the checksum of all bytes before it into the last two.</summary>
    public static void WriteChecksum(Span<byte> packet)
        => BinaryPrimitives.WriteUInt16BigEndian(packet[^ChecksumBytes..], InternetChecksum.Compute(packet[..^ChecksumBytes]));

    /// <summary>Reads a header and checks everything that needs no key.</summary>
    /// <param name="packet">The whole packet.</param>
    /// <param name="bytesMax">The longest packet accepted.</param>
    /// <param name="header">The header.</param>
    /// <returns>The reason for a refusal; <see cref="PacketFault.None"/> when there is none.</returns>
    public static PacketFault Read(ReadOnlySpan<byte> packet, int bytesMax, out PacketHeader header)
    {
        header = default;
        if (packet.Length < OverheadBytes + DatagramBytesMin)
        {
            return PacketFault.Truncated;
        }

        if (packet.Length > bytesMax)
        {
            return PacketFault.Oversized;
        }

        if (packet[0] != Magic)
        {
            return PacketFault.NotAPacket;
        }

        if (packet[1] >> 4 != Version)
        {
            return PacketFault.UnknownVersion;
        }

        if ((packet[1] & 0xF & ~FlagBound) != 0)
        {
            return PacketFault.BadFlags;
        }

        // The cipher would detect damage too, but it costs more, and its failure counts as a forgery.
        if (BinaryPrimitives.ReadUInt16BigEndian(packet[^ChecksumBytes..]) != InternetChecksum.Compute(packet[..^ChecksumBytes]))
        {
            return PacketFault.BadChecksum;
        }

        header = new PacketHeader(
            (packet[1] & FlagBound) != 0,
            packet[2],
            packet[3],
            BinaryPrimitives.ReadUInt64BigEndian(packet[4..]),
            ReadUInt48(packet[12..]),
            ReadUInt48(packet[18..]));
        return PacketFault.None;
    }

    /// <summary>Whether the datagram inside names the same sender and process as the envelope.</summary>
    public static bool IsOf(in PacketHeader header, ReadOnlySpan<byte> datagram)
        => BinaryPrimitives.ReadUInt64BigEndian(datagram[InnerSenderOffset..]) == header.Sender
            && BinaryPrimitives.ReadUInt64BigEndian(datagram[InnerGenerationOffset..]) == header.Generation;

    /// <summary>Writes the additional authenticated data (RFC 8439, section 2.8).</summary>
    /// <param name="associated">The destination, <see cref="AssociatedBytes"/> bytes.</param>
    /// <param name="header">The header as sent.</param>
    /// <param name="cluster">The hash of the cluster's name.</param>
    /// <param name="receiver">The hash of the receiver's name; 0 when the packet is not bound to one.</param>
    public static void WriteAssociated(Span<byte> associated, ReadOnlySpan<byte> header, ulong cluster, ulong receiver)
    {
        header[..HeaderBytes].CopyTo(associated);
        BinaryPrimitives.WriteUInt64BigEndian(associated[HeaderBytes..], cluster);
        BinaryPrimitives.WriteUInt64BigEndian(associated[(HeaderBytes + 8)..], receiver);
    }

    /// <summary>Writes the low 48 bits.</summary>
    public static void WriteUInt48(Span<byte> destination, ulong value)
    {
        BinaryPrimitives.WriteUInt16BigEndian(destination, (ushort)(value >> 32));
        BinaryPrimitives.WriteUInt32BigEndian(destination[2..], (uint)value);
    }

    private static ulong ReadUInt48(ReadOnlySpan<byte> source)
        => ((ulong)BinaryPrimitives.ReadUInt16BigEndian(source) << 32) | BinaryPrimitives.ReadUInt32BigEndian(source[2..]);
}

using System.Diagnostics.CodeAnalysis;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>A partition of a server.</summary>
/// <param name="Id">Its id, from 0.</param>
/// <param name="CreatedMicroseconds">When it was created, in microseconds since the Unix epoch.</param>
/// <param name="Segments">Number of segments.</param>
/// <param name="CurrentOffset">Offset of its newest message; 0 if it is empty.</param>
/// <param name="SizeBytes">Size of its messages, in bytes.</param>
/// <param name="Messages">Number of messages.</param>
public sealed record PartitionInfo(uint Id, ulong CreatedMicroseconds, uint Segments, ulong CurrentOffset, ulong SizeBytes, ulong Messages)
{
    /// <summary>Size of the encoded record.</summary>
    internal const int Bytes = 40;

    /// <summary>Returns the record after later messages, up to an offset, were added. Their size is estimated from the earlier ones.</summary>
    internal PartitionInfo WithNewest(ulong offset)
    {
        var end = Messages == 0 && CurrentOffset == 0 ? 0 : CurrentOffset + 1;
        if (offset < end)
        {
            return this;
        }

        var added = offset + 1 - end;
        return this with { CurrentOffset = offset, Messages = Messages + added, SizeBytes = SizeBytes + (added * (SizeBytes / Math.Max(1, Messages))) };
    }

    internal void Write(WireBuffer buffer)
    {
        buffer.WriteUInt32(Id);
        buffer.WriteUInt64(CreatedMicroseconds);
        buffer.WriteUInt32(Segments);
        buffer.WriteUInt64(CurrentOffset);
        buffer.WriteUInt64(SizeBytes);
        buffer.WriteUInt64(Messages);
    }

    internal static bool TryRead(ref WireReader reader, [NotNullWhen(true)] out PartitionInfo? partition)
    {
        partition = null;
        if (reader.Rest.Length < Bytes)
        {
            return false;
        }

        _ = reader.TryReadUInt32(out var id) & reader.TryReadUInt64(out var created) & reader.TryReadUInt32(out var segments);
        _ = reader.TryReadUInt64(out var currentOffset) & reader.TryReadUInt64(out var sizeBytes) & reader.TryReadUInt64(out var messages);
        partition = new PartitionInfo(id, created, segments, currentOffset, sizeBytes, messages);
        return true;
    }
}

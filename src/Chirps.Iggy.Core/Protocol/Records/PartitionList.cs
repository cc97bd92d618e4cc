namespace Chirps.Iggy.Protocol.Records;

/// <summary>A list of partition numbers, preceded by its count.</summary>
internal static class PartitionList
{
    /// <summary>Appends a list.</summary>
    public static void Write(WireBuffer buffer, IReadOnlyList<uint> partitions)
    {
        buffer.WriteUInt32((uint)partitions.Count);
        foreach (var partition in partitions)
        {
            buffer.WriteUInt32(partition);
        }
    }

    /// <summary>Reads a list. A count that exceeds the input is rejected before anything is allocated.</summary>
    public static bool TryRead(ref WireReader reader, out uint[] partitions)
    {
        partitions = [];
        if (!reader.TryReadUInt32(out var count) || count > (uint)reader.Rest.Length / sizeof(uint))
        {
            return false;
        }

        partitions = new uint[count];
        var read = true;
        for (var index = 0; index < partitions.Length; index++)
        {
            read &= reader.TryReadUInt32(out partitions[index]);
        }

        return read;
    }
}

using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>The current incarnation of a partition and its primary (0.12).</summary>
/// <param name="Context">The context that requests about the partition must contain.</param>
/// <param name="Partitions">Number of partitions of the topic.</param>
internal readonly record struct PartitionRoute(PartitionContext Context, uint Partitions)
{
    /// <summary>Appends the fields. A standalone server is the primary of every partition, as node 0 in view 0.</summary>
    public void Write(WireBuffer buffer)
    {
        buffer.WriteUInt64(Context.Incarnation);
        buffer.WriteUInt64(Context.MetadataNumber);
        buffer.WriteUInt32(0);
        buffer.WriteUInt32(Partitions);
        buffer.WriteByte(0);
    }

    /// <summary>Reads the fields.</summary>
    public static bool TryRead(ref WireReader reader, out PartitionRoute route)
    {
        var read = reader.TryReadUInt64(out var incarnation) & reader.TryReadUInt64(out var metadata) & reader.TryReadUInt32(out _) & reader.TryReadUInt32(out var partitions) & reader.TryReadByte(out _);
        route = new PartitionRoute(new PartitionContext(incarnation, MetadataNumber: metadata), partitions);
        return read;
    }
}

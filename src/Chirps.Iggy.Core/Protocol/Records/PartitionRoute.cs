using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Records;

/// <summary>The current incarnation of a partition and its primary (0.12).</summary>
/// <param name="Context">The context that requests about the partition must contain.</param>
/// <param name="Partitions">Number of partitions of the topic.</param>
/// <param name="View">Grows with each change of the primary.</param>
/// <param name="Primary">The replica id of the primary.</param>
internal readonly record struct PartitionRoute(PartitionContext Context, uint Partitions, uint View = 0, byte Primary = 0)
{
    /// <summary>Whether this route comes from a server that is behind the one that gave another route.</summary>
    public bool IsOlderThan(in PartitionRoute other)
        => Context.Incarnation == other.Context.Incarnation ? View < other.View : Context.MetadataNumber < other.Context.MetadataNumber;

    /// <summary>Appends the fields. A standalone server is the primary of every partition, as node 0 in view 0.</summary>
    public void Write(WireBuffer buffer)
    {
        buffer.WriteUInt64(Context.Incarnation);
        buffer.WriteUInt64(Context.MetadataNumber);
        buffer.WriteUInt32(View);
        buffer.WriteUInt32(Partitions);
        buffer.WriteByte(Primary);
    }

    /// <summary>Reads the fields.</summary>
    public static bool TryRead(ref WireReader reader, out PartitionRoute route)
    {
        var read = reader.TryReadUInt64(out var incarnation) & reader.TryReadUInt64(out var metadata) & reader.TryReadUInt32(out var view)
            & reader.TryReadUInt32(out var partitions) & reader.TryReadByte(out var primary);
        route = new PartitionRoute(new PartitionContext(incarnation, MetadataNumber: metadata), partitions, view, primary);
        return read;
    }
}

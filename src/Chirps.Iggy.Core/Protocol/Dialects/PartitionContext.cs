namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Identifies one incarnation of a partition. A partition that is deleted and created again keeps its number but gets a new incarnation (0.12).</summary>
/// <param name="Incarnation">Unique for each creation; never 0 for an existing partition.</param>
/// <param name="OwnerGeneration">The group assignment that made a member the owner; 0 for the current owner.</param>
/// <param name="MetadataNumber">The metadata change that the server must have applied to know the partition.</param>
internal readonly record struct PartitionContext(ulong Incarnation, ulong OwnerGeneration = 0, ulong MetadataNumber = 0)
{
    /// <summary>Size in records and responses.</summary>
    public const int Bytes = 24;

    /// <summary>Appends the fields.</summary>
    public void Write(WireBuffer buffer)
    {
        buffer.WriteUInt64(Incarnation);
        buffer.WriteUInt64(OwnerGeneration);
        buffer.WriteUInt64(MetadataNumber);
    }
}

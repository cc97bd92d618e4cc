namespace Chirps.Iggy.Protocol;

/// <summary>How the partition of a send is chosen.</summary>
public enum PartitioningKind : byte
{
    /// <summary>Partitions are used in turn, one for each request.</summary>
    Balanced = 1,

    /// <summary>The sender names the partition.</summary>
    Partition = 2,

    /// <summary>The hash of a key determines the partition.</summary>
    Key = 3,
}

namespace Chirps.Postgres;

/// <summary>A partition of a channel.</summary>
internal readonly record struct PartitionName(string Channel, uint Number);

/// <summary>How a partition ends. The time tells it from one that was emptied, or has lost messages, and has grown to the same offset.</summary>
/// <param name="Next">The offset after its newest message.</param>
/// <param name="StoredAt">When that was stored, in microseconds.</param>
internal readonly record struct PartitionEnd(long Next, long StoredAt);

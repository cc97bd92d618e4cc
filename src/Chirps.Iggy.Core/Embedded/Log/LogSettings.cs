namespace Chirps.Iggy.Embedded.Log;

/// <summary>The settings of a partition's log. They are not validated here; the owner checks configured values.</summary>
internal sealed record LogSettings
{
    /// <summary>When an append is confirmed.</summary>
    public Durability Durability { get; init; } = Durability.Fsync;

    /// <summary>Size at which a segment file is closed and the next one started, in bytes.</summary>
    /// <remarks>Retention deletes whole segments, and only the last one is read completely after a crash.</remarks>
    public long SegmentBytes { get; init; } = 256L * 1024 * 1024;

    /// <summary>Distance between two index entries, in bytes of the segment.</summary>
    public int IndexStrideBytes { get; init; } = 64 * 1024;

    /// <summary>Number of newest messages whose ids are remembered, so that duplicates are not stored. With 0, all messages are stored.</summary>
    public int DeduplicationWindow { get; init; } = 65_536;

    /// <summary>Maximum size of the log, in bytes. The oldest whole segments that exceed it are deleted. 2^64-1 for no limit.</summary>
    public ulong SizeBytesMax { get; init; } = ulong.MaxValue;

    /// <summary>Age at which whole segments are deleted, in microseconds. 2^64-1 for never.</summary>
    public ulong ExpiryMicroseconds { get; init; } = ulong.MaxValue;

    /// <summary>Whether ages are counted up to the newest message, so that nothing expires in an idle log.</summary>
    public bool AgesOnlyInUse { get; init; }
}

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The position of a frame in a segment.</summary>
internal readonly record struct IndexEntry(ulong Offset, ulong Timestamp, long Position);

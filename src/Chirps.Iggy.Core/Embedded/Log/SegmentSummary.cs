namespace Chirps.Iggy.Embedded.Log;

/// <summary>The content of a segment.</summary>
/// <param name="NextOffset">Offset after its last message; its base offset if it is empty.</param>
/// <param name="EndPosition">Number of bytes that contain frames.</param>
/// <param name="LastTimestamp">Timestamp of its last message; 0 if it is empty.</param>
internal readonly record struct SegmentSummary(ulong NextOffset, long EndPosition, ulong LastTimestamp);

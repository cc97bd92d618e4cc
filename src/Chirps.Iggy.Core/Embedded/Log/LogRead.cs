namespace Chirps.Iggy.Embedded.Log;

/// <summary>The result of a read.</summary>
/// <param name="Count">Number of messages; 0 at the end of the log.</param>
/// <param name="FirstOffset">Offset of the first message, if there is one.</param>
/// <param name="LastOffset">Offset of the last message, if there is one.</param>
internal readonly record struct LogRead(int Count, ulong FirstOffset, ulong LastOffset);

namespace Chirps.Iggy.Channels;

/// <summary>A message that was read. It shows later whether the partition is still the same or its offsets have started again.</summary>
/// <param name="Offset">Its offset.</param>
/// <param name="StoredAt">When the server stored it, in microseconds since the Unix epoch. Distinguishes it from another message at the same offset.</param>
/// <param name="Bytes">The size of its payload.</param>
internal sealed record ReadMark(ulong Offset, ulong StoredAt, int Bytes);

namespace Chirps.Channels.Format;

/// <summary>Where a message is in its channel.</summary>
internal readonly record struct MessagePlace(int Partition, ulong Offset);

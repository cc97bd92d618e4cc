namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The stored state of a partition. Its position in the topic is its number.</summary>
/// <param name="Key">Its permanent key, which identifies its messages and offsets on disk. A purge assigns a new one.</param>
/// <param name="CreatedMicroseconds">When it was created.</param>
internal readonly record struct PartitionState(uint Key, ulong CreatedMicroseconds);

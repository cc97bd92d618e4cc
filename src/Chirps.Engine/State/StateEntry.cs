namespace Chirps.Engine.State;

/// <summary>A key of a node as readers see it. Immutable.</summary>
/// <param name="Key">The key, 1 to 255 bytes of UTF-8.</param>
/// <param name="Value">The value; never modified.</param>
/// <param name="Version">The version of the write that created it.</param>
/// <param name="Status">Set, or marked for deletion after the grace period.</param>
public sealed record StateEntry(string Key, ReadOnlyMemory<byte> Value, ulong Version, StateKeyStatus Status);

using System.ComponentModel;

namespace Chirps.Iggy.Channels;

/// <summary>A range of messages that no longer exist.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Wanted">The next offset that was expected.</param>
/// <param name="First">The first existing offset, where reading continues.</param>
/// <param name="End">The offset after the newest message.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ChannelGap(int Partition, ulong Wanted, ulong First, ulong End);

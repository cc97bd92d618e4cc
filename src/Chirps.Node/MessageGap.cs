namespace Chirps.Node;

/// <summary>Durable messages that a subscriber may have missed: removed before they were read, damaged, or lost by their server.</summary>
/// <param name="Channel">The channel.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Wanted">The offset that was expected next.</param>
/// <param name="First">
/// The offset at which reading continues. Lower than <paramref name="Wanted"/>: the channel was emptied or lost its newest messages, and its offsets restart here. Equal: the partition
/// cannot be read at the moment, and is tried again.
/// </param>
public readonly record struct MessageGap(string Channel, int Partition, ulong Wanted, ulong First);

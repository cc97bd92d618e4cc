namespace Chirps.Channels.Timed.Core;

/// <summary>A delayed message that was neither canceled nor forwarded.</summary>
/// <param name="Id">Its <see cref="DelayedId"/>.</param>
/// <param name="Offset">The offset of its record in the channel of its day.</param>
/// <param name="Bytes">The size of that record.</param>
internal readonly record struct WaitingMessage(Guid Id, ulong Offset, int Bytes);

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>One partition of a <see cref="FetchRequest"/>.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Strategy">Where to start.</param>
/// <param name="BytesMax">Maximum number of bytes from the partition.</param>
/// <param name="Incarnation">The expected incarnation of the partition; 0 if the client does not name one.</param>
internal readonly record struct PollTarget(uint Partition, PollingStrategy Strategy, uint BytesMax = uint.MaxValue, ulong Incarnation = 0);

namespace Chirps.Iggy.Backend;

/// <summary>How a channel is created, in place of the node's configuration.</summary>
/// <param name="Partitions">The number of partitions.</param>
/// <param name="Retention">How long messages are kept. Zero means forever.</param>
/// <param name="ReplacesRetention">Whether an existing channel gets this retention too.</param>
internal sealed record ChannelLayout(int Partitions, TimeSpan Retention, bool ReplacesRetention);

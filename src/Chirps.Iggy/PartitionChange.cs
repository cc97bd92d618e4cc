namespace Chirps.Iggy.Durable;

/// <summary>The result of <see cref="IDurableChannels.SetPartitionsAsync"/>.</summary>
/// <param name="Before">The former number of partitions; 0 if the channel was created.</param>
/// <param name="Partitions">The number now.</param>
/// <param name="Risk">Why messages of one key may be handled out of order; <see langword="null"/> if no reason is known.</param>
public sealed record PartitionChange(int Before, int Partitions, string? Risk);

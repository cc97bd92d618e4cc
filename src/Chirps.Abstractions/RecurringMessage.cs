namespace Chirps;

/// <summary>What <c>AddRecurringMessage</c> publishes for one occurrence.</summary>
/// <param name="Name">The name of the recurring message, which is also its channel and its key.</param>
/// <param name="DueAt">The time of the occurrence. The message can reach its handler much later.</param>
[GenerateSerializer, Immutable, Alias("Chirps.RecurringMessage")]
public sealed record RecurringMessage([property: Id(0)] string Name, [property: Id(1)] DateTimeOffset DueAt);

namespace Chirps;

/// <summary>The handle of a message that waits for its time. To cancel the message later, store the handle or its <see cref="Id"/>.</summary>
/// <param name="Id">Identifies the waiting message, and contains its time. It is also the id that handlers see, unless the sender has chosen one.</param>
[GenerateSerializer, Immutable, Alias("Chirps.DelayedMessage")]
public sealed record DelayedMessage([property: Id(0)] Guid Id);

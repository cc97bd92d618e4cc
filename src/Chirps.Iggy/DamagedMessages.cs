namespace Chirps.Iggy.Durable;

/// <summary>Consecutive messages of a partition that the server does not return.</summary>
/// <param name="First">The offset of the first one.</param>
/// <param name="Last">The offset of the last one.</param>
/// <param name="Loss">What is lost with them, as text for operators.</param>
public sealed record DamagedMessages(ulong First, ulong Last, string Loss);

namespace Chirps.Tests.Simulation;

/// <summary>A scenario failed for one seed. The message tells how to replay it.</summary>
public sealed class SeedFailedException(string message, Exception cause) : Exception(message, cause);

namespace Chirps.Faults.Lab;

/// <summary>An operator could not continue either: a node does not become ready, or a command fails. The run skips its remaining events.</summary>
internal sealed class InterruptedException(string message) : Exception(message);

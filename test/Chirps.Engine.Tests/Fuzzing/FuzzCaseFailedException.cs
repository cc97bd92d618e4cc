namespace Chirps.Tests.Fuzzing;

/// <summary>A generated case failed. The message says how to repeat it.</summary>
public sealed class FuzzCaseFailedException(string message, Exception cause) : Exception(message, cause);

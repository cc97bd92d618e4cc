namespace Chirps.Node.Udp;

/// <summary>Thrown when a key file cannot be used, or when a change of it would do harm. Nothing has changed.</summary>
public sealed class KeyFileException(string message) : Exception(message);

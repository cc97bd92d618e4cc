namespace Chirps.Node.Credentials;

/// <summary>Thrown when an authority refuses an operation. Nothing has changed. The message names the file and what to do.</summary>
public sealed class AuthorityException(string message) : Exception(message);

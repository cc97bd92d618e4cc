namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The stored state of a personal access token: its hash, not the token itself.</summary>
/// <param name="Name">The name chosen by its owner.</param>
/// <param name="Hash">SHA-256 of the token, in hexadecimal.</param>
/// <param name="ExpiresMicroseconds">When it expires; 0 for never.</param>
internal sealed record TokenState(string Name, string Hash, ulong ExpiresMicroseconds);

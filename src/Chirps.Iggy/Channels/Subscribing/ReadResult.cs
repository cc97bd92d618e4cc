namespace Chirps.Channels.Subscribing;

/// <summary>The result of delivering a batch.</summary>
/// <param name="HasMoved">Whether a position has changed.</param>
/// <param name="Missing">The first and the last missing message, if a subscriber should have received them.</param>
internal readonly record struct ReadResult(bool HasMoved, (ulong First, ulong Last)? Missing);

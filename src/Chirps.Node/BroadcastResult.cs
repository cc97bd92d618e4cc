using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>The result of a broadcast.</summary>
/// <param name="Members">The result for the copy of each member; empty if the message was stored once for all.</param>
/// <param name="Stored">The result of the one message that was stored for all; <see langword="null"/> for copies.</param>
public sealed record BroadcastResult(IReadOnlyList<(MemberId Member, SendResult Result)> Members, SendResult? Stored = null);

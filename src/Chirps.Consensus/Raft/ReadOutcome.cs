namespace Chirps.Consensus.Raft;

/// <summary>The outcome of a read.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Index">The state can be read when the entry with this index is applied.</param>
/// <param name="IsConfirmed">Whether a majority confirmed, after the request, that this replica leads. If not, ask another replica.</param>
internal readonly record struct ReadOutcome(ulong Id, ulong Index, bool IsConfirmed);

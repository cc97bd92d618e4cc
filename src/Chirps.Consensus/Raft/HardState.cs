
namespace Chirps.Consensus.Raft;

/// <summary>The state that a replica must store before it answers: its term, and its vote in that term.</summary>
/// <param name="Term">The latest term that the replica has seen.</param>
/// <param name="Vote">The candidate that it voted for; the default value if it has not voted.</param>
internal readonly record struct HardState(ulong Term, VoterId Vote);

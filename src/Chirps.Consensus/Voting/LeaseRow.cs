namespace Chirps.Consensus.Voting;

/// <summary>A lease in the reply to <see cref="Question.List"/>.</summary>
internal sealed record LeaseRow(string Name, long Fence, IReadOnlyList<string> Nodes);

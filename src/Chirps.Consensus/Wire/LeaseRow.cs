namespace Chirps.Consensus.Wire;

/// <summary>A lease in a <see cref="ListReply"/>. The names of the properties are part of the protocol.</summary>
/// <param name="Name">The lease.</param>
/// <param name="Fence">The fence of its holder.</param>
/// <param name="Nodes">The holder, then the nodes that wait.</param>
internal sealed record LeaseRow(string Name, long Fence, IReadOnlyList<string> Nodes);

namespace Chirps.Consensus.Raft;

/// <summary>The position up to which a snapshot replaces the log.</summary>
/// <param name="Index">The last entry in the snapshot; 0 for the state before the first entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Configuration">The voters as of that entry.</param>
internal sealed record SnapshotPoint(ulong Index, ulong Term, Configuration Configuration)
{
    /// <summary>The state before the first entry, of a replica that does not know the voters yet.</summary>
    public static SnapshotPoint Empty { get; } = new(0, 0, Configuration.None);
}

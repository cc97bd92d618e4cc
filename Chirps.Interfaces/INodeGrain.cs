using Orleans.Concurrency;

namespace Chirps;

/// <summary>One member of the mesh, as this Orleans cluster sees it. Key: the member's node id.</summary>
/// <remarks>
/// One node answers for the whole cluster, so the result does not depend on the caller. It is the observer, which also publishes <see cref="ChirpsStreams.Membership"/>.
/// A node has no link to itself, so the next silo answers for the observer's own node, if there is one.
/// </remarks>
[Alias("Chirps.INodeGrain")]
public interface INodeGrain : IGrainWithStringKey
{
    /// <summary>Returns the member; <see langword="null"/> if it is unknown or forgotten.</summary>
    [AlwaysInterleave, Alias("Info")]
    Task<MemberInfo?> Info();

    /// <summary>Returns the last changes of the member, oldest first: at most 32, since the answering silo started.</summary>
    [AlwaysInterleave, Alias("History")]
    Task<IReadOnlyList<MembershipEvent>> History();

    /// <summary>Returns the evidence for and against the member: how late its heartbeat is, who accused it when, what the helpers reported, who confirmed, and the result.</summary>
    /// <returns><see langword="null"/> if the member is unknown.</returns>
    [AlwaysInterleave, Alias("Evidence")]
    Task<MemberEvidence?> Evidence();

    /// <summary>Returns the statistics of the answering node's connection to the member; <see langword="null"/> if there never was one.</summary>
    [AlwaysInterleave, Alias("Link")]
    Task<LinkStatistics?> Link();

    /// <summary>Returns the key-values of the member, in the order in which they were written; none for an unknown node.</summary>
    [AlwaysInterleave, Alias("State")]
    Task<IReadOnlyList<StateItem>> State();
}

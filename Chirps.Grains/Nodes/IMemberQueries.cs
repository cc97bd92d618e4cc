namespace Chirps.Grains.Nodes;

/// <summary>The methods of <see cref="INodeGrain"/>, answered by one node.</summary>
[Alias("Chirps.IMemberQueries")]
internal interface IMemberQueries
{
    [Alias("Info")]
    Task<MemberInfo?> Info(NodeId member);

    [Alias("History")]
    Task<IReadOnlyList<MembershipEvent>> History(NodeId member);

    [Alias("Evidence")]
    Task<MemberEvidence?> Evidence(NodeId member);

    [Alias("Link")]
    Task<LinkStatistics?> Link(NodeId member);

    [Alias("State")]
    Task<IReadOnlyList<StateItem>> State(NodeId member);
}

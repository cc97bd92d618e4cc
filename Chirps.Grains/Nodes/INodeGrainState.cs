using Orleans.Concurrency;

namespace Chirps.Grains.Nodes;

/// <summary>The state of a <see cref="NodeGrain"/>. The Orleans dashboard shows the result of each grain method named <c>GetState</c>.</summary>
[Alias("Chirps.INodeGrainState")]
internal interface INodeGrainState : IGrainWithStringKey
{
    /// <summary>Returns the member; <see langword="null"/> if it is unknown.</summary>
    [AlwaysInterleave, Alias("GetState")]
    Task<MemberSummary?> GetState();
}

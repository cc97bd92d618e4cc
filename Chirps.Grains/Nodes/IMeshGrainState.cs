using Orleans.Concurrency;

namespace Chirps.Grains.Nodes;

/// <summary>The state of a <see cref="MeshGrain"/> on the Orleans dashboard, like <see cref="INodeGrainState"/>.</summary>
[Alias("Chirps.IMeshGrainState")]
internal interface IMeshGrainState : IGrainWithStringKey
{
    /// <summary>Returns one line for each member, by name. The dashboard does not list the keys of grains, so users find those of <see cref="NodeGrain"/> here.</summary>
    [AlwaysInterleave, Alias("GetState")]
    Task<Dictionary<string, string>> GetState();
}

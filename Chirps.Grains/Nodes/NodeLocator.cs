using Chirps.Grains.Cluster;
using Orleans.Metadata;
using Orleans.Runtime.Services;

namespace Chirps.Grains.Nodes;

/// <summary>Finds the node that executes a call of <see cref="IMeshGrain"/> or <see cref="INodeGrain"/>, among the silos of this Orleans cluster. Any thread.</summary>
internal sealed class NodeLocator(
    LocalNode local,
    ClusterView view,
    ClusterLink link,
    IClusterMembershipService silos,
    IClusterManifestProvider manifests,
    GrainInterfaceTypeResolver interfaces,
    IServiceProvider services)
    : GrainServiceClient<INodeService>(services)
{
    private readonly GrainInterfaceType _service = interfaces.GetGrainInterfaceType(typeof(INodeService));

    /// <summary>Returns the node of a name. The mesh may consider it dead or left: it can be called as long as Orleans reaches its silo.</summary>
    /// <exception cref="NodeNotFoundException">No silo hosts the node.</exception>
    /// <exception cref="NotSupportedException">Its silo has an older version.</exception>
    public async ValueTask<IMeshOperations> FindAsync(NodeId node)
    {
        if (node == view.Self.Node)
        {
            return local;
        }

        if (SiloOf(node) is null)
        {
            // Its silo may have just started.
            await link.HandshakeWithNewSilosAsync();
        }

        var silo = SiloOf(node) ?? throw new NodeNotFoundException(node);
        return IsOlder(silo)
            ? throw new NotSupportedException($"Node '{node}' cannot be called by name: its silo {silo} runs Chirps 0.3.0 or older. The call was not executed.")
            : GetGrainService(silo);
    }

    /// <summary>Returns the silo that reports on each member: the observer, and the next silo for the observer's own node. A silo reports on its own node only if it is alone.</summary>
    public Func<NodeId, SiloInfo> Reporters()
    {
        var members = silos.CurrentSnapshot;
        var candidates = Array.FindAll(view.LiveSilos(), card => members.GetSiloStatus(card.Silo) == SiloStatus.Active && !IsOlder(card.Silo));
        return member => Array.Find(candidates, card => card.Node != member) ?? view.Self;
    }

    /// <summary>Returns the node of a silo.</summary>
    public IMemberQueries QueriesOf(SiloInfo silo) => silo == view.Self ? local : GetGrainService(silo.Silo);

    private SiloAddress? SiloOf(NodeId node)
    {
        var card = Array.Find(view.Others, card => card.Node == node);
        return card is null || silos.CurrentSnapshot.GetSiloStatus(card.Silo) == SiloStatus.Dead ? null : card.Silo;
    }

    /// <summary>Whether a silo certainly lacks <see cref="INodeService"/>. The manifest of a new silo arrives a moment after it has joined.</summary>
    private bool IsOlder(SiloAddress silo) => manifests.Current.Silos.TryGetValue(silo, out var manifest) && !manifest.Interfaces.ContainsKey(_service);
}

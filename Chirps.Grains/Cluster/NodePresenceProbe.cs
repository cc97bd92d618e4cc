using Chirps.Node;
using Orleans.Runtime.Placement;

namespace Chirps.Grains.Cluster;

/// <summary>Determines whether a silo that does not answer the handshake has no mesh node, or only an older version. Any thread.</summary>
internal sealed class NodePresenceProbe(IGrainFactory grains, IClusterManifestProvider manifests, IServiceProvider services)
{
    private readonly GrainType _nodeType = NodeSiloPlacement.NodeType(services);

    /// <summary>Returns whether a silo certainly has no node.</summary>
    public async Task<bool> LacksNodeAsync(SiloAddress silo, TimeSpan timeout)
    {
        if (!manifests.Current.Silos.TryGetValue(silo, out var manifest))
        {
            return false;
        }

        if (!manifest.Grains.ContainsKey(_nodeType))
        {
            return true;
        }

        // The program has the grain class, but can activate it on that silo only if the silo has a node.
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        try
        {
            _ = await grains.GetGrain<INodeGrain>($"question-{Guid.NewGuid():N}").Info().WaitAsync(timeout);
            return false;
        }
        catch (InvalidOperationException exception) when (exception.ToString().Contains(nameof(IMeshNode), StringComparison.Ordinal))
        {
            // A call filter may throw this type too, but does not name the missing service.
            return true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return false;
        }
        finally
        {
            _ = RequestContext.Remove(IPlacementDirector.PlacementHintKey);
        }
    }
}

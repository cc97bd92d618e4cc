using System.Net;

namespace Chirps.Node;

/// <summary>Selects one node among those that start together with the same seeds, before any of them knows another.</summary>
internal static class FirstSeed
{
    private static readonly TimeSpan _retryPause = TimeSpan.FromSeconds(1);

    /// <summary>Returns whether this node is the first seed. If the seed's name stands for many nodes, that is the one with the lowest address. Waits until the name can be resolved.</summary>
    public static async Task<bool> IsSelfAsync(INodeContext node, TimeProvider time, CancellationToken cancellationToken)
    {
        var mesh = node.Options.Mesh;
        var names = new SeedNames([mesh.Seeds.Nodes[0]], Dns.GetHostAddressesAsync, time);
        while (true)
        {
            var (found, _) = await names.ResolveAsync(cancellationToken).ConfigureAwait(false);
            if (found.Count > 0)
            {
                var listening = node.Membership.Self.Address.ToIPEndPoint();
                return found.Where(address => Endpoints.IsOwn(address.ToIPEndPoint(), listening, mesh.AdvertiseAddress)).Contains(found.Min());
            }

            await Task.Delay(_retryPause, time, cancellationToken).ConfigureAwait(false);
        }
    }
}

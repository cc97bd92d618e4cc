using System.Net;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Networking;

/// <summary>Finds the node that serves an address of Orleans. Orleans identifies silos by IP address and port; each silo publishes its addresses in its node's key-values.</summary>
internal sealed class SiloAddresses(IServiceProvider services)
{
    private const string KeyPrefix = "chirps.orleans/";

    private static readonly byte[] _only = [1];
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    /// <exception cref="InvalidOperationException">The program has no node.</exception>
    public MeshNode Node
        => services.GetService<MeshNode>() ?? throw new InvalidOperationException($"{nameof(ChirpsNetworkingExtensions.UseChirpsNetworking)} needs AddChirps: the program has no mesh node.");

    /// <summary>Returns the key of an address, which is also the name of its streams.</summary>
    public static string NameOf(EndPoint endpoint) => KeyPrefix + endpoint;

    /// <summary>Announces to the other silos that this one serves an address over the mesh.</summary>
    /// <param name="name">See <see cref="NameOf"/>.</param>
    /// <param name="isOnly">Whether the silo accepts no TCP connections at the address.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="InvalidOperationException">This node has no space left for key-values.</exception>
    public async Task AnnounceAsync(string name, bool isOnly, CancellationToken cancellationToken)
    {
        if (await Node.SetStateAsync(name, isOnly ? _only : default, null, cancellationToken).ConfigureAwait(false) == StateWriteResult.OverQuota)
        {
            throw new InvalidOperationException($"The address {name[KeyPrefix.Length..]} cannot be announced to the other silos, because this node has no space left for key-values.");
        }
    }

    /// <summary>Returns whether the silo at an address accepts no TCP connections.</summary>
    public bool IsWithoutPort(EndPoint endpoint) => services.GetService<MeshNode>()?.ClusterState.Any(state => state.Find(NameOf(endpoint)) is { Value.Length: > 0 }) == true;

    /// <summary>Finds the node of an address. Its key-values may arrive a moment after Orleans has learned the address.</summary>
    /// <returns><see langword="null"/> if no node has announced the address in time.</returns>
    public async Task<MemberId?> FindAsync(string name, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var node = Node;
        for (var waited = TimeSpan.Zero; ; waited += _pause)
        {
            foreach (var member in node.Membership.Members)
            {
                if (member.IsPresent && node.ClusterState.Of(member.Id)?.Find(name) is not null)
                {
                    return member.Id;
                }
            }

            if (waited >= timeout)
            {
                return null;
            }

            await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
        }
    }
}

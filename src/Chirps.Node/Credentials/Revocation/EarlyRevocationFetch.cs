using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;

namespace Chirps.Node.Credentials;

/// <summary>
/// Fetches the revocations of the first peers as soon as they are connected. <see cref="RevocationSync"/> needs their membership and key-values first, and for those seconds a
/// node that was away or restored would accept revoked nodes.
/// </summary>
/// <param name="connections">The connections of the node.</param>
/// <param name="connected">Raised when a peer has connected.</param>
/// <param name="transfer">Fetches a list.</param>
/// <param name="apply">Verifies and applies the revocations of a peer.</param>
internal sealed class EarlyRevocationFetch(PeerConnections connections, ChangeSignal connected, RevocationTransfer transfer, Action<MemberId, IReadOnlyList<Revocation>> apply)
{
    /// <summary>How many peers are asked. None waits for another, because the first one may be revoked, and hide that or not answer.</summary>
    public const int PeersMax = 4;

    /// <summary>Runs until enough peers were asked, or the node stops.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        Dictionary<MemberId, Task> fetches = [];
        while (fetches.Count < PeersMax && !stopping.IsCancellationRequested)
        {
            var next = connected.Next;
            if (connections.Links.FirstOrDefault(link => CanAnswer(link) && !fetches.ContainsKey(link.Peer)) is { } found)
            {
                fetches[found.Peer] = FetchAsync(found.Peer, stopping);
            }
            else
            {
                await next.WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        await Task.WhenAll(fetches.Values).ConfigureAwait(false);
    }

    /// <summary>Nodes serve their lists since 0.4, which also added headers. An older one would deliver the request to the subscribers of all topics.</summary>
    private static bool CanAnswer(PeerLink link) => link.Session is { } session && session.PeerFeatures.HasFlag(PeerFeatures.Headers);

    private async Task FetchAsync(MemberId peer, CancellationToken stopping)
    {
        var (revocations, _) = await transfer.FetchAsync(peer, stopping).ConfigureAwait(false);
        apply(peer, revocations);
    }
}

using System.Globalization;
using System.Text;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>Publishes this node's server in the key-values that <see cref="AnnouncedServer.Read"/> reads. One call at a time.</summary>
internal sealed class HostKeys(INodeContext node)
{
    private AnnouncedServer? _published;

    /// <param name="server">The server; <see langword="null"/> to withdraw it.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task PublishAsync(AnnouncedServer? server, CancellationToken cancellationToken)
    {
        if (server == _published)
        {
            return;
        }

        // The address comes last and goes first: without the other keys, members would take this node for version 0.1.
        if (_published is { IsAnnounced: true } && server is not { IsAnnounced: true })
        {
            await node.DeleteReservedAsync(ReservedKeys.Iggy, cancellationToken).ConfigureAwait(false);
        }

        await (server is null ? node.DeleteReservedAsync(AnnouncedServer.OfferKey, cancellationToken) : SetAsync(AnnouncedServer.OfferKey, server.ToOffer())).ConfigureAwait(false);
        if (server is { IsAnnounced: true })
        {
            await SetAsync(ReservedKeys.IggyStore, server.Since!.Value.ToString(CultureInfo.InvariantCulture)).ConfigureAwait(false);
            await SetAsync(ReservedKeys.Iggy, server.Address).ConfigureAwait(false);
        }

        _published = server;

        Task SetAsync(string key, string value) => node.SetReservedAsync(key, Encoding.UTF8.GetBytes(value), cancellationToken);
    }
}

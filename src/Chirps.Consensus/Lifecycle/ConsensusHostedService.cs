using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Consensus;

/// <summary>Starts the voter with the host. When the host stops, it releases all leases and stops the voter before the node leaves the mesh.</summary>
internal sealed class ConsensusHostedService(IServiceProvider services) : IHostedService
{
    private VoterNode? _node;

    public async Task StartAsync(CancellationToken cancellationToken) => _node = await Task.Run(services.GetRequiredService<VoterNode>, cancellationToken).ConfigureAwait(false);

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_node is { } node)
        {
            await services.GetRequiredService<SessionHolder>().DisposeAsync().ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }
}

using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Consensus;

/// <summary>Starts the voter with the host. When the host stops, it releases all leases, hands over the seat and stops the voter, before the node leaves the mesh.</summary>
internal sealed class ConsensusHostedService(IServiceProvider services, IHostApplicationLifetime lifetime) : IHostedService
{
    private VoterNode? _node;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _node = await Task.Run(services.GetRequiredService<VoterNode>, cancellationToken).ConfigureAwait(false);
        lifetime.ApplicationStopping.Register(_node.BeginStop);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_node is { } node)
        {
            await services.GetRequiredService<SessionHolder>().DisposeAsync().ConfigureAwait(false);
            await node.HandOverAsync(cancellationToken).ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }
}

using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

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
            // The users of leases get half of the shutdown time. The voter needs the rest.
            var shutdownTime = services.GetService<IOptions<HostOptions>>()?.Value.ShutdownTimeout ?? Timeout.InfiniteTimeSpan;
            using var users = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            users.CancelAfter(shutdownTime > TimeSpan.Zero ? shutdownTime / 2 : shutdownTime);
            await services.GetRequiredService<SessionHolder>().StopAsync(users.Token).ConfigureAwait(false);
            await node.HandOverAsync(cancellationToken).ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);

            // WebApplicationFactory stops a host twice at once. The slower call can arrive when the services are disposed.
            _node = null;
        }
    }
}

using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Chirps.Consensus;

/// <summary>Starts the voter with the host. When the host stops, it releases all leases, hands over the seat and stops the voter, before the node leaves the mesh.</summary>
internal sealed class ConsensusHostedService(IServiceProvider services, IHostApplicationLifetime lifetime) : IHostedService
{
    // The stop resolves no services, because the host may be disposed at the same time.
    private readonly TimeSpan _shutdownTime = services.GetService<IOptions<HostOptions>>()?.Value.ShutdownTimeout ?? Timeout.InfiniteTimeSpan;
    private VoterNode? _node;
    private SessionHolder? _holder;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _node = await Task.Run(services.GetRequiredService<VoterNode>, cancellationToken).ConfigureAwait(false);
        _holder = services.GetRequiredService<SessionHolder>();
        lifetime.ApplicationStopping.Register(_node.BeginStop);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_node is { } node && _holder is { } holder)
        {
            // The users of leases get half of the shutdown time. The voter needs the rest.
            using var users = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            users.CancelAfter(_shutdownTime > TimeSpan.Zero ? _shutdownTime / 2 : _shutdownTime);
            await holder.StopAsync(users.Token).ConfigureAwait(false);
            await node.HandOverAsync(cancellationToken).ConfigureAwait(false);
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }
}

using Chirps.Consensus;
using Chirps.Hosting;
using Microsoft.Extensions.Hosting;

namespace Chirps.Clustering;

/// <summary>Stops the voter and the node after the silo, which records its end in the membership table.</summary>
/// <remarks>This is not a stage of the silo's lifecycle, because Orleans warns of a stage that takes more than a second, and a voter may have to wait for other nodes.</remarks>
internal sealed class VoterShutdown : IHostedLifecycleService
{
    private readonly ConsensusHostedService _consensus;
    private readonly MeshNodeHost _node;

    public VoterShutdown(ConsensusHostedService consensus, MeshNodeHost node, TableStore store, IHostApplicationLifetime lifetime)
    {
        (_consensus, _node) = (consensus, node);
        lifetime.ApplicationStopping.Register(store.BeginStop);
    }

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        await _consensus.StopAsync(cancellationToken).ConfigureAwait(false);
        await _node.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

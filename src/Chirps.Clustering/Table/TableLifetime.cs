using Chirps.Consensus;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Clustering;

/// <summary>Starts the voter before the parts of the silo that read the membership table, and stops it after them. Lets silos that start at the same time change the table one after the other.</summary>
internal sealed class TableLifetime(ConsensusHostedService consensus, IServiceProvider services, IOptions<ClusterOptions> cluster) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>How long a silo waits for its turn. Afterwards it starts anyway, because turns only prevent delays.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(3);

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe<TableLifetime>(ServiceLifecycleStage.First + 1, consensus.StartAsync, consensus.StopAsync); // the node starts before the voter and stops after it
        TakeTurn(lifecycle, ServiceLifecycleStage.AfterRuntimeGrainServices);
        TakeTurn(lifecycle, ServiceLifecycleStage.BecomeActive);
    }

    /// <summary>Lets only one silo at a time pass a stage in which it changes the table. Concurrent changes conflict, and Orleans then backs off for up to several seconds.</summary>
    private void TakeTurn(ISiloLifecycle lifecycle, int stage)
    {
        Lease? turn = null;
        lifecycle.Subscribe<TableLifetime>(stage - 1, async stopping => turn = await services.GetRequiredService<ILeases>().TryAcquireAsync($"orleans/{cluster.Value.ClusterId}/turn", _patience, stopping).ConfigureAwait(false));
        lifecycle.Subscribe<TableLifetime>(stage + 1, async _ =>
        {
            if (turn is not null)
            {
                await turn.DisposeAsync().ConfigureAwait(false);
            }
        });
    }
}

using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Clustering;

/// <summary>
/// Starts the voter before the parts of the silo that read the membership table, lets starting silos change the table one after the other, and checks the table when the group of voters is replaced.
/// </summary>
internal sealed class TableLifetime(ConsensusHostedService consensus, TableStore store, MeshMembershipTable table, IServiceProvider services, IOptions<ClusterOptions> cluster, TimeProvider time)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>How often the table is checked after a change of the group. The first answers can still come from the former group.</summary>
    private const int ChecksAfterChange = 20;

    /// <summary>How long a silo waits for its turn. Afterwards it starts anyway, because turns only prevent delays.</summary>
    private static readonly TimeSpan _turnTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the silos of a lost table need to notice the loss and end. Orleans waits two seconds before it ends the process.</summary>
    private static readonly TimeSpan _endTime = TimeSpan.FromSeconds(5);

    private KnownGroup Group => services.GetRequiredService<KnownGroup>();

    public void Participate(ISiloLifecycle lifecycle)
    {
        services.GetRequiredService<StopPlan>().Begun.Register(store.BeginStop);
        lifecycle.Subscribe<TableLifetime>(ServiceLifecycleStage.First + 1, consensus.StartAsync);
        lifecycle.Subscribe<TableLifetime>(ServiceLifecycleStage.AfterRuntimeGrainServices - 2, WaitForFormerSilosAsync);
        lifecycle.Subscribe<TableLifetime>(ServiceLifecycleStage.AfterRuntimeGrainServices + 1, stopping =>
        {
            _ = services.GetRequiredService<TableEnd>();
            _ = WatchGroupAsync(Group);
            return Task.CompletedTask;
        });
        SerializeStage(lifecycle, ServiceLifecycleStage.AfterRuntimeGrainServices);
        SerializeStage(lifecycle, ServiceLifecycleStage.BecomeActive);
    }

    /// <summary>Lets only one silo at a time pass a stage in which it changes the table. Concurrent changes conflict, and Orleans then backs off for up to several seconds.</summary>
    private void SerializeStage(ISiloLifecycle lifecycle, int stage)
    {
        Lease? turn = null;
        lifecycle.Subscribe<TableLifetime>(
            stage - 1,
            async stopping => turn = await services.GetRequiredService<ILeases>().TryAcquireAsync($"orleans/{cluster.Value.ClusterId}/turn", _turnTimeout, stopping).ConfigureAwait(false));
        lifecycle.Subscribe<TableLifetime>(stage + 1, async _ =>
        {
            if (turn is not null)
            {
                await turn.DisposeAsync().ConfigureAwait(false);
            }
        });
    }

    /// <summary>Delays the first silo of a table that replaces a lost one.</summary>
    private async Task WaitForFormerSilosAsync(CancellationToken cancellationToken)
    {
        var isEmpty = (await table.ReadAll().ConfigureAwait(false)).Members.Count == 0;
        if (isEmpty && Group.Origin.IsReplacement)
        {
            await Task.Delay(_endTime, time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the table when the mesh has another group of voters. Orleans itself would read it only after up to half a minute.</summary>
    private async Task WatchGroupAsync(KnownGroup group)
    {
        var (origin, checks) = (group.Origin, 0);
        while (!store.IsStopping)
        {
            await Task.Delay(_checkInterval, time).ConfigureAwait(false);
            var current = group.Origin;
            if (current != origin)
            {
                var raising = table.RaiseVersionAsync();
                await raising.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                (origin, checks) = (raising.IsCompletedSuccessfully ? current : origin, ChecksAfterChange);
            }
            else if (checks > 0)
            {
                checks--;
                await ((Task)table.ReadAll()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}

using Chirps.Consensus.Http;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Consensus;

/// <summary>Starts the voter with the host, and adds leases and the voter to the <see cref="StopPlan"/>. Its place among the hosted services does not matter for the stop.</summary>
internal sealed class ConsensusHostedService(IServiceProvider services) : IHostedLifecycleService
{
    private readonly Lock _gate = new();

    // The stop resolves no services, because the host may be disposed at the same time.
    private (StopPlan Stop, HeldLeases Held)? _started;

    /// <summary>Can be repeated, because a silo may need the voter before the host has reached this service.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var voter = await Task.Run(services.GetRequiredService<VoterNode>, cancellationToken).ConfigureAwait(false);
        var (stop, holder) = (services.GetRequiredService<StopPlan>(), services.GetRequiredService<SessionHolder>());
        var held = services.GetRequiredService<HeldLeases>();
        lock (_gate)
        {
            if (_started is not null)
            {
                return;
            }

            _started = (stop, held);
        }

        stop.Begun.Register(voter.BeginStop);
        stop.Add(ShutdownPhase.ReleaseLeases, holder.StopAsync);
        stop.Add(ShutdownPhase.HandOver, async limit =>
        {
            await voter.HandOverAsync(limit).ConfigureAwait(false);
            await voter.DisposeAsync().ConfigureAwait(false);
        });
    }

    /// <summary>Delays the stop of the web server until its clients have released their leases. Otherwise, the next holders would wait until the promised time is over.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_started is var (stop, held))
        {
            await held.StopAsync().WaitAsync(stop.WorkTimeLeft, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

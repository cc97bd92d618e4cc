using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Grains.Cluster;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Grains.Failover;

/// <summary>Carries out the decisions of <see cref="FailoverPolicy"/> while the silo is active.</summary>
internal sealed partial class SiloFailover(IServiceProvider services, IOptions<ChirpsFailoverOptions> options, FailoverMetrics metrics, SiloProbe probe, TimeProvider clock, ILogger<SiloFailover> log)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>The interval between decisions while there are silos to decide about.</summary>
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(100);

    private readonly FailoverPolicy _policy = new(options.Value.UnresponsiveTimeout);
    private readonly CancellationTokenSource _stopping = new();
    private Task _running = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<SiloFailover>(ServiceLifecycleStage.Active, Start, Stop);

    /// <inheritdoc cref="MeshNodeService.Dispose" />
    public void Dispose() => _stopping.Cancel();

    private Task Start(CancellationToken cancellationToken)
    {
        var view = services.GetService<ClusterView>()
            ?? throw new InvalidOperationException($"{nameof(ChirpsSiloBuilderExtensions.UseChirpsFailover)} needs {nameof(ChirpsSiloBuilderExtensions.AddChirps)}: the silo has no mesh node.");
        var (node, orleans) = (services.GetRequiredService<IMeshNode>(), services.GetRequiredService<IClusterMembershipService>());
        var ownStatus = new OwnStatusCheck(node, orleans, clock, log, _stopping.Token);
        _running = Task.Run(() => Task.WhenAll(WatchAsync(view, node, orleans), ownStatus.RunAsync()), CancellationToken.None);
        return Task.CompletedTask;
    }

    private async Task Stop(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync(ClusterView view, IMeshNode node, IClusterMembershipService orleans)
    {
        using var feed = node.WatchMembership();
        while (await feed.Changes.WaitToReadAsync(_stopping.Token))
        {
            while (feed.Changes.TryRead(out _))
            {
                // Only the current state of the members matters.
            }

            do
            {
                try
                {
                    if (!await DecideAsync(view, node, orleans))
                    {
                        await Task.Delay(_period, clock, _stopping.Token);
                    }
                }
                catch (Exception exception) when (!SiloShutdown.Explains(exception))
                {
                    LogFailed(log, exception);
                    await Task.Delay(FailoverPolicy.ReportTimeout, clock, _stopping.Token);
                }
            }
            while (_policy.IsBusy);
        }
    }

    /// <summary>Carries out the current decisions.</summary>
    /// <returns>Whether a silo was checked; then there may be more to do at once.</returns>
    private async Task<bool> DecideAsync(ClusterView view, IMeshNode node, IClusterMembershipService orleans)
    {
        var mesh = Snapshot(view, node);
        var steps = _policy.Decide(Now(), orleans.CurrentSnapshot, mesh);
        foreach (var step in steps.Where(static step => step.Action != FailoverAction.Probe))
        {
            await ExecuteAsync(step, node, orleans);
        }

        var results = await Task.WhenAll(
            steps.Where(static step => step.Action == FailoverAction.Probe).Select(async step => (step.Silo, LastResult: await probe.ProbeAsync(step.Silo, _policy.ProbeTimeout, _stopping.Token))));
        _stopping.Token.ThrowIfCancellationRequested();
        Array.ForEach(results, one => _policy.RecordProbe(Now(), one.Silo, one.LastResult));
        return results.Length > 0;
    }

    private static FailoverView Snapshot(ClusterView view, IMeshNode node)
    {
        var members = node.Membership;
        SiloAddress[] dead = [.. view.Others
            .Where(card => members.TryGet(card.Node.ToMemberId(), out var member) && member.Status == MemberStatus.Dead)
            .Select(static card => card.Silo)];
        return new FailoverView(view.Self.Silo, [.. view.Order.Where(view.IsAlive).Select(static card => card.Silo)], dead, node.Report().LocalHealth);
    }

    private async Task ExecuteAsync(FailoverStep step, IMeshNode node, IClusterMembershipService orleans)
    {
        switch (step.Action)
        {
            case FailoverAction.Kill:
                await KillAsync(step.Silo, orleans);
                break;
            case FailoverAction.Done:
                metrics.Died(step.Evidence);
                LogDead(log, step.Silo, node.Membership.Self.Id, step.Evidence);
                break;
            case FailoverAction.GiveUp:
                LogGivenUp(log, step.Silo, FailoverPolicy.ReportsMax);
                break;
            case FailoverAction.LogAlive:
                LogSpared(log, step.Silo);
                break;
        }
    }

    private async Task KillAsync(SiloAddress silo, IClusterMembershipService orleans)
    {
        try
        {
            _ = await orleans.TryKill(silo).WaitAsync(FailoverPolicy.ReportTimeout, clock, _stopping.Token);
        }
        catch (Exception exception) when (!SiloShutdown.Explains(exception))
        {
            // The next snapshot shows the result.
            LogNotTaken(log, silo, exception.Message);
        }
    }

    private MeshInstant Now() => MeshInstant.Zero + clock.GetElapsedTime(0);

    [LoggerMessage(4122, LogLevel.Warning, "Orleans declared silo {Silo} dead after a report by node {Node}; the evidence is its {Evidence}")]
    private static partial void LogDead(ILogger logger, SiloAddress silo, MemberId node, SiloProbeResult evidence);

    [LoggerMessage(4123, LogLevel.Warning, "The mesh considers silo {Silo} dead, but it answers over Orleans' connection, so it is not reported")]
    private static partial void LogSpared(ILogger logger, SiloAddress silo);

    [LoggerMessage(4124, LogLevel.Warning, "Orleans still considers silo {Silo} active after {Count} reports that it is dead; only Orleans' own failure detection can remove it now")]
    private static partial void LogGivenUp(ILogger logger, SiloAddress silo, int count);

    [LoggerMessage(4125, LogLevel.Debug, "Orleans did not accept the report that silo {Silo} is dead: {Why}")]
    private static partial void LogNotTaken(ILogger logger, SiloAddress silo, string why);

    [LoggerMessage(4126, LogLevel.Error, "Unexpected error while checking dead silos; trying again")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}

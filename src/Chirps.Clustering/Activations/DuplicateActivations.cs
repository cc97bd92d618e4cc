using Chirps.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Clustering;

/// <summary>Ends the second activation of a grain. Orleans' default directory can lose a registration while silos join or stop, and never notices that.</summary>
/// <remarks>When the cluster has settled, each silo registers its activations again. That restores a lost registration, or names the activation that has taken its place.</remarks>
internal sealed partial class DuplicateActivations(IServiceProvider services, IClusterMembershipService membership, HandlerLifeCycle handlers, ILogger<DuplicateActivations> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>Checks fail from the crash of a silo until Orleans has declared it dead. This many take longer than that.</summary>
    private const int QuietFailures = 60;

    /// <summary>In this time, all silos learn of a change, and hand over their parts of the directory.</summary>
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(2);

    private int _failures;

    private bool IsRunning => !handlers.AreServicesEnding();

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<DuplicateActivations>(ServiceLifecycleStage.Active, starting =>
    {
        if (OrleansDirectory.Find(services) is { } directory)
        {
            _ = WatchAsync(directory);
        }
        else
        {
            LogNotChecked("this version of Orleans has other internal types");
        }

        return Task.CompletedTask;
    });

    private async Task WatchAsync(OrleansDirectory directory)
    {
        for (MembershipVersion? done = null; IsRunning;)
        {
            var version = membership.CurrentSnapshot.Version;
            await Task.Delay(_settleTime).ConfigureAwait(false);
            if (version != done && await TryCheckAsync(directory, version).ConfigureAwait(false))
            {
                done = version;
            }
        }
    }

    /// <summary>Checks one activation at a time, so that a large silo does not flood the directory.</summary>
    private async Task<bool> TryCheckAsync(OrleansDirectory directory, MembershipVersion version)
    {
        try
        {
            foreach (var activation in directory.Registered.TakeWhile(_ => membership.CurrentSnapshot.Version == version && IsRunning))
            {
                var registered = await directory.LocatorOf(activation.GrainId).Register(activation.Address, null).ConfigureAwait(false);
                if (registered?.SiloAddress is { } other && !other.Equals(activation.Address.SiloAddress) && directory.IsRegistered(activation))
                {
                    LogDuplicate(activation.GrainId, other);
                    activation.Deactivate(new DeactivationReason(DeactivationReasonCode.DuplicateActivation, $"This grain is also active on {other}."), CancellationToken.None);
                }
            }

            _failures = 0;
            return true;
        }
        catch (Exception exception)
        {
            _failures++;
            if (_failures == QuietFailures)
            {
                LogNotChecked(exception.Message);
            }

            return false;
        }
    }

    [LoggerMessage(4164, LogLevel.Information, "Deactivated grain {Grain} on this silo, because Orleans has also activated it on {Other}")]
    private partial void LogDuplicate(GrainId grain, SiloAddress other);

    [LoggerMessage(4165, LogLevel.Warning, "This silo cannot check whether its grains are also active on another one: {Reason}")]
    private partial void LogNotChecked(string reason);
}

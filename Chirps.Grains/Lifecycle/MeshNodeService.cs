using Chirps.Grains.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace Chirps.Grains;

/// <summary>
/// Ties the mesh node to the lifecycle of the silo: the node starts before the silo serves grains and stops after it;
/// the publishers run in between. A silo that stops gracefully leaves the mesh gracefully.
/// </summary>
internal sealed class MeshNodeService(MeshNodeHost host, StopPlan stop, IServiceProvider services) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>Maximum time for the publishers to end.</summary>
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private ClusterLink? _link;
    private Task _publishers = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle)
    {
        var outlivesSilo = services.GetService<NodeOutlivesSilo>() is not null;
        lifecycle.Subscribe<MeshNodeService>(ServiceLifecycleStage.ApplicationServices, StartNode, outlivesSilo ? static _ => Task.CompletedTask : StopNode);
        lifecycle.Subscribe<MeshNodeService>(ServiceLifecycleStage.Active, StartPublishers, StopPublishers);
    }

    /// <summary>Stops the background work. If a silo is disposed without being stopped, its stop runs only after its services are gone.</summary>
    public void Dispose() => _stopping.Cancel();

    // The node reads files and binds ports when it starts, which must not block the thread that starts the silo's other parts.
    private Task StartNode(CancellationToken cancellationToken) => Task.Run(() => _ = services.GetRequiredService<Mesh>(), cancellationToken);

    // With leases, LateNodeStop runs the later phases.
    private Task StopNode(CancellationToken cancellationToken)
        => stop.Has(ShutdownPhase.ReleaseLeases) ? stop.RunAsync(ShutdownPhase.FinishWork, cancellationToken) : host.StopAsync(cancellationToken);

    private async Task StartPublishers(CancellationToken cancellationToken)
    {
        _link = services.GetRequiredService<ClusterLink>();
        foreach (var provider in (string[])[ChirpsStreams.Provider, ChirpsStreams.DurableProvider])
        {
            (services.GetKeyedService<IGrainStorage>(provider) as SubscriptionStore)?.Prepare();
        }

        await _link.StartAsync();

        // Started last, because their streams need an active silo, and they need the node.
        // They run on the thread pool, and have subscribed to the node when the silo is ready.
        var running = await Task.Run(() => services.GetServices<IPublisher>().Select(publisher => publisher.RunAsync(_stopping.Token)).ToArray(), CancellationToken.None);
        _publishers = Task.WhenAll(running);
        stop.StopDependent = StopSiloAsync;
    }

    /// <summary>A silo that the host reaches with no time left ends like one that crashes.</summary>
    private async Task StopSiloAsync(CancellationToken cancellationToken)
    {
        await services.GetRequiredService<HandlerLifeCycle>().DrainClassesAsync(cancellationToken);
        await services.GetRequiredService<Orleans.Runtime.Silo>().StopAsync(cancellationToken);
    }

    private async Task StopPublishers(CancellationToken cancellationToken)
    {
        await _stopping.CancelAsync();
        try
        {
            await _publishers.WaitAsync(_stopTimeout, cancellationToken);
        }
        catch (Exception exception) when (SiloShutdown.Explains(exception) || exception is TimeoutException)
        {
        }

        if (_link is not null)
        {
            await _link.StopAsync();
        }
    }
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>Stops the node after all hosted services, unless it has stopped before, and closes its outbox. It is the first service of the host, so it is called last.</summary>
/// <remarks>This is not a stage of the silo's lifecycle, because Orleans warns of a stage that takes more than a second, and a voter may have to wait for other nodes.</remarks>
internal sealed class LateNodeStop(IServiceProvider services) : IHostedLifecycleService
{
    private MeshNodeHost? _node;

    /// <summary>Not in the constructor, so that the node's services keep their place in the order of disposal. Not at the stop, because a second one can follow that disposal.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _node = services.GetRequiredService<MeshNodeHost>();
        return Task.CompletedTask;
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => _node?.CloseAsync(cancellationToken) ?? Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

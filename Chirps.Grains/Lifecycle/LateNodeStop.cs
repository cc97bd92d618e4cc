using Microsoft.Extensions.Hosting;

namespace Chirps.Grains;

/// <summary>Stops the node after all hosted services, unless the silo has stopped it.</summary>
/// <remarks>This is not a stage of the silo's lifecycle, because Orleans warns of a stage that takes more than a second, and a voter may have to wait for other nodes.</remarks>
internal sealed class LateNodeStop(MeshNodeHost node) : IHostedLifecycleService
{
    public Task StoppedAsync(CancellationToken cancellationToken) => node.StopAsync(cancellationToken);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

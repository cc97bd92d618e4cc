using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Chirps.Consensus.Http;

/// <summary>Delays the stop of the web server until the clients have released their leases. Otherwise, the next holders would wait until the promised time is over.</summary>
internal sealed class HeldLeasesLifecycle(IServiceProvider services, IOptions<HostOptions> host) : IHostedLifecycleService
{
    /// <summary>The rest of the shutdown time is for the application, the voter and leaving the mesh.</summary>
    private const int ShareOfShutdown = 3;

    private HeldLeases? _held;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _held = services.GetRequiredService<HeldLeases>(); // not in the constructor, which runs before the node has started
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_held is { } held)
        {
            var shutdown = host.Value.ShutdownTimeout;
            var timeout = shutdown == Timeout.InfiniteTimeSpan ? shutdown : shutdown / ShareOfShutdown;
            await held.StopAsync().WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>Starts and stops the node with the host.</summary>
internal sealed class MeshNodeHostedService : IHostedService
{
    private readonly MeshNodeHost _host;
    private readonly IServiceProvider _services;

    public MeshNodeHostedService(MeshNodeHost host, IServiceProvider services, IHostApplicationLifetime lifetime)
    {
        (_host, _services) = (host, services);

        // Registered here and not in StartAsync, because another service, such as a silo, can start the node earlier.
        lifetime.ApplicationStopping.Register(host.CancelStart);
    }

    // Starts the node. Creating the Mesh also makes it answer requests of other members, even if this program does not use it.
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await using var cancelling = cancellationToken.Register(_host.CancelStart).ConfigureAwait(false);
        await Task.Run(() => _ = _services.GetRequiredService<Mesh>(), cancellationToken).ConfigureAwait(false);
    }

    public Task StopAsync(CancellationToken cancellationToken) => _host.StopAsync(cancellationToken);
}

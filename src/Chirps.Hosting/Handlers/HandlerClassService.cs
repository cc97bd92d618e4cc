using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>The place of one handler class among the hosted services.</summary>
internal sealed class HandlerClassService(HandlerClass added, Type type, IServiceProvider services) : IHostedLifecycleService
{
    private readonly HandlerLifeCycle _lifeCycle = services.GetService<HandlerLifeCycle>()
        ?? throw new InvalidOperationException($"The handler class {type.Name} needs a mesh node. Call AddChirps, too.");

    // Services that start concurrently have no order, so the class waits for all of them.
    private readonly bool _startsLast = services.GetRequiredService<IOptions<HostOptions>>().Value.ServicesStartConcurrently;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => _startsLast ? Task.CompletedTask : Task.Run(Start, cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => _startsLast ? Task.Run(Start, cancellationToken) : Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => _lifeCycle.DrainClassesAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private void Start()
    {
        _ = services.GetRequiredService<Mesh>(); // starts the node, if the class was added before it
        _lifeCycle.Start(added);
    }
}

using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>The place of one handler class among the hosted services.</summary>
internal sealed partial class HandlerClassService(HandlerClass added, Type type, IServiceProvider services) : IHostedLifecycleService
{
    private readonly HandlerLifeCycle _lifeCycle = services.GetService<HandlerLifeCycle>()
        ?? throw new InvalidOperationException($"The handler class {type.Name} needs a mesh node. Call AddChirps, too.");

    // Services that start concurrently have no order, so the class waits for all of them.
    private readonly bool _startsLast = services.GetRequiredService<IOptions<HostOptions>>().Value.ServicesStartConcurrently;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => _startsLast ? Task.CompletedTask : Task.Run(StartClassAsync, cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => _startsLast ? Task.Run(StartClassAsync, cancellationToken) : Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => _lifeCycle.DrainClassesAsync(cancellationToken);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task StartClassAsync()
    {
        _ = services.GetRequiredService<Mesh>(); // starts the node, if the class was added before it
        added.CheckHost?.Invoke(services);
        if (await added.FindFaultAsync(services).ConfigureAwait(false) is not { } fault)
        {
            _lifeCycle.Start(added);
            return;
        }

        // It would take work that other nodes can do, and fail with all of it.
        _lifeCycle.LeaveOut(added);
        var problem = new HealthCheck($"class {type.Name}", true, $"it does not run: {fault.Message}") { IsDegraded = true };
        services.GetRequiredService<INodeContext>().AddCheck(() => problem);
        var log = services.GetRequiredService<ILogger<HandlerLifeCycle>>().Guarded();
        LogLeftOut(log, type.Name, fault);
    }

    [LoggerMessage(2736, LogLevel.Error, "The class {ClassName} cannot be created, so this node takes no work for it")]
    private static partial void LogLeftOut(ILogger logger, string className, Exception exception);
}

using Chirps.Tests.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Chirps.Tests.LifeCycle;

/// <summary>An application whose start and stop a test can hold. Its services are the node, a migration, the code under test, and a server, in this order.</summary>
public sealed class App
{
    private readonly Gate _migration = new();
    private readonly Gate _server = new();
    private Task? _starting;
    private Task? _stopping;

    public App(MeshHosts hosts, string name, HostKind kind, Action<IServiceCollection> add)
    {
        Script = new Script(name);
        Host = hosts.Build(name, kind, services =>
        {
            services.Configure<HostOptions>(static options => options.ShutdownTimeout = TimeSpan.FromMinutes(2));
            services.AddSingleton(Script).AddSingleton<IHostedService>(new Service(start: _migration.PassAsync));
            add(services);
            services.AddSingleton<IHostedService>(new Service(stop: _server.PassAsync));
        });
    }

    public IHost Host { get; }

    public Script Script { get; }

    public IMesh Mesh => Host.Services.GetRequiredService<IMesh>();

    public NodeId Id => Mesh.Self.Id;

    /// <summary>Starts the host as far as the migration.</summary>
    public Task BeginStartAsync()
    {
        _starting = Host.StartAsync();
        return _migration.ReachedAsync();
    }

    public Task StartAsync()
    {
        _migration.Open();
        return _starting ??= Host.StartAsync();
    }

    /// <summary>Stops the host as far as the server, which waits like Kestrel with an open response.</summary>
    public Task BeginStopAsync()
    {
        _stopping = Host.StopAsync();
        return _server.ReachedAsync();
    }

    public Task StopAsync()
    {
        _server.Open();
        return _stopping ??= Host.StopAsync();
    }

    /// <summary>Stops the services with no time left for handlers. Without the host's token, the node still has time to leave.</summary>
    public async Task StopLateAsync()
    {
        Host.Services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout = TimeSpan.Zero;
        _server.Open();
        foreach (var service in Host.Services.GetServices<IHostedService>().Reverse())
        {
            await service.StopAsync(CancellationToken.None);
        }
    }

    public sealed class Service(Func<CancellationToken, Task>? start = null, Func<CancellationToken, Task>? stop = null) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => start?.Invoke(cancellationToken) ?? Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => stop?.Invoke(cancellationToken) ?? Task.CompletedTask;
    }
}

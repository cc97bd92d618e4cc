using Orleans.Dashboard;

namespace Chirps.Silo.Http;

/// <summary>Starts the Orleans dashboard on its first request. Started with the silo, it would take a third of the node's startup time and memory.</summary>
internal sealed class LazyDashboard
{
    private const string Route = "/dashboard";

    /// <summary>The services that the dashboard would start with the silo.</summary>
    private readonly List<Func<IServiceProvider, object>> _parts = [];
    private readonly Lock _gate = new();
    private Task<RequestDelegate>? _pipeline;

    private LazyDashboard()
    {
    }

    /// <summary>Adds the dashboard's services, except those that would start with the silo.</summary>
    public static LazyDashboard AddTo(ISiloBuilder orleans)
    {
        var dashboard = new LazyDashboard();
        var services = orleans.Services;
        var own = services.Count;
        orleans.AddDashboard();
        for (var index = services.Count - 1; index >= own; index--)
        {
            if (services[index].ServiceType == typeof(IHostedService) || services[index].ServiceType == typeof(ILifecycleParticipant<ISiloLifecycle>))
            {
                dashboard._parts.Add(FactoryOf(services[index], services));
                services.RemoveAt(index);
            }
        }

        return dashboard;
    }

    public void Map(WebApplication app) => app.Map(Route + "/{**path}", async context =>
    {
        var handle = await PipelineAsync(app);

        // Route the request again, with the dashboard's own routes.
        context.SetEndpoint(null);
        context.Request.RouteValues.Clear();
        await handle(context);
    });

    /// <summary>Orleans 10.2 registers a part by its type. As an ordinary service, it is created on first use, and disposed with the others.</summary>
    private static Func<IServiceProvider, object> FactoryOf(ServiceDescriptor part, IServiceCollection services)
    {
        if (part.ImplementationType is not { } type)
        {
            return part.ImplementationFactory!;
        }

        services.AddSingleton(type);
        return provider => provider.GetRequiredService(type);
    }

    /// <summary>Returns the dashboard's pipeline. The first call starts the dashboard; after a failure, the next call retries.</summary>
    private Task<RequestDelegate> PipelineAsync(WebApplication app)
    {
        lock (_gate)
        {
            return _pipeline is null or { IsFaulted: true } or { IsCanceled: true } ? _pipeline = StartAsync(app) : _pipeline;
        }
    }

    private async Task<RequestDelegate> StartAsync(WebApplication app)
    {
        var lifecycle = new StartedLifecycle();
        foreach (var part in _parts.Select(part => part(app.Services)))
        {
            (part as ILifecycleParticipant<ISiloLifecycle>)?.Participate(lifecycle);
            await ((part as IHostedService)?.StartAsync(app.Lifetime.ApplicationStopping) ?? Task.CompletedTask);
        }

        await lifecycle.StartAsync(app.Lifetime.ApplicationStopping);

        var dashboard = new ApplicationBuilder(app.Services);
        dashboard.UseRouting();
        dashboard.UseEndpoints(static routes => routes.MapOrleansDashboard(Route));
        return dashboard.Build();
    }

    /// <summary>The lifecycle of a silo that is already running: <see cref="StartAsync"/> runs all stages in order. The participants are disposed with the services.</summary>
    private sealed class StartedLifecycle : ISiloLifecycle, IDisposable
    {
        private readonly List<(int Stage, ILifecycleObserver Observer)> _observers = [];

        public int HighestCompletedStage => ServiceLifecycleStage.Last;

        public int LowestStoppedStage => int.MaxValue;

        public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
        {
            _observers.Add((stage, observer));
            return this;
        }

        public void Dispose()
        {
            // Ends a subscription. Nothing to do: participants stay until the silo stops.
        }

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            foreach (var (_, observer) in _observers.OrderBy(static observer => observer.Stage))
            {
                await observer.OnStart(cancellationToken);
            }
        }
    }
}

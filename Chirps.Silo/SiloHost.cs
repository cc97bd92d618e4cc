using Chirps.Consensus;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Hosting.Http;
using Chirps.Hosting.Page;
using Chirps.Node;
using Chirps.Postgres;
using Chirps.Silo.Configuration;
using Chirps.Silo.Http;
using Chirps.Silo.Telemetry;

namespace Chirps.Silo;

/// <summary>Builds the application of a node: Orleans, the mesh node, HTTP.</summary>
internal static class SiloHost
{
    /// <summary>The service id of Orleans.</summary>
    public const string ServiceId = "chirps";

    /// <summary>Returns the cluster id of Orleans for the name of a mesh.</summary>
    public static string ClusterIdOf(string mesh) => $"chirps-{mesh}";

    /// <summary>Builds the application; nothing runs yet.</summary>
    /// <param name="args">Configuration from the command line: <c>--config chirps.toml</c>, <c>--Chirps:Mesh:NodeId=a</c>.</param>
    /// <exception cref="MeshConfigurationException">The configuration has unknown keys or invalid values.</exception>
    public static WebApplication Build(string[] args)
    {
        var layers = new ConfigurationLayers(args);
        var settings = NodeSettings.ReadValid(layers);
        var (mesh, silo, http) = (settings.Mesh, settings.Silo, settings.Http);
        StoreSeedDefaults.Apply(mesh);
        DataDirectory.Check(mesh.Mesh.DataDirectory); // the node checks it too, but then Orleans logs the failure with a stack trace
        // Before Orleans is configured, which gets the selected ports.
        var ports = PortClaims.Take(silo);
        var live = new LiveConfiguration(settings.Settings);
        // Without this, the host watches its files, although their settings are not used, and fails to start when the system has no inotify instance left.
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory, Args = ["--hostBuilder:reloadConfigOnChange=false"] });
        // The host's default sources would read the same files and variables again, with other rules.
        builder.Configuration.Sources.Clear();
        builder.Configuration.Sources.Add(live);
        builder.Services.AddReload(services => new ProgramSettings(layers, live, services.GetRequiredService<TimeProvider>()));
        builder.Services.AddSingleton(_ => ports);

        builder.Logging.AddConsole(silo.LogFormat);
        // The run command reports a failed start, without a stack trace.
        builder.Logging.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        builder.AddHttpSurface(http, silo, mesh.Tls);
        builder.Services.Configure<RouteHandlerOptions>(routes => routes.ThrowOnBadRequest = true);
        builder.Services.AddApiJson();
        LazyDashboard? dashboard = null;
        builder.UseOrleans(orleans =>
        {
            orleans.UseLocalhostClustering(silo.SiloPort, silo.GatewayPort, null, ServiceId, ClusterIdOf(mesh.Mesh.Cluster));
            orleans.AddChirps(mesh).UseChirpsFailover();
            // Continues the trace of a request through the grain to the member that receives the message.
            orleans.AddActivityPropagation();
            dashboard = silo.Dashboard ? LazyDashboard.AddTo(orleans) : null;
        });

        if (mesh.Backends.Postgres.ConnectionString.Length > 0)
        {
            builder.Services.AddChirpsPostgres();
        }

        builder.Services.AddChirpsConsensus();
        builder.Services.AddOtlp(silo.Otlp);
        if (silo.MetricsLogInterval > TimeSpan.Zero)
        {
            builder.Services.AddHostedService(services => ActivatorUtilities.CreateInstance<MetricsLog>(services, silo.MetricsLogInterval));
        }

        builder.Services.AddSingleton<ILiveSource, OrleansSource>();
        builder.Services.AddPage(http.LivePagesMax, services => ActivatorUtilities.CreateInstance<MeshPageSource>(services, silo.Dashboard, http.HasToken));

        var app = builder.Build();
        app.Services.GetRequiredService<PortClaims>(); // creates it in the container, which then disposes it with the host
        app.UseHttpSurface(silo);
        app.UseBadRequestBodies();
        app.UseRouting();
        var end = new RequestEnd(app.Lifetime);
        app.Use(next => context => end.InvokeAsync(context, next));
        app.Use(next =>
        {
            var limit = new StreamLimit(http.StreamsMax, app.Services.GetRequiredService<MeshNode>());
            return context => limit.InvokeAsync(context, next);
        });
        app.MapHealth(showsDetails: static _ => ValueTask.FromResult(true));
        app.MapMembership();
        app.MapApi();
        app.MapMemberRows();
        app.MapStateStream();
        app.MapPage();
        dashboard?.Map(app);
        return app;
    }
}

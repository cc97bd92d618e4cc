using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting.Http;

/// <summary>
/// Serves at <c>Mesh:ManagementAddress</c>, from before the node starts until it has stopped: probes and metrics for every caller, and the rest of <c>MapChirps</c> for this machine.
/// The application's own web server starts too late for that, after a silo has waited for its certificate and for the voters. Thread-safe.
/// </summary>
internal sealed class ManagementServer(MeshOptions options, IServiceProvider services) : IAsyncDisposable
{
    private readonly IHostApplicationLifetime? _lifetime = services.GetService<IHostApplicationLifetime>();
    private WebApplication? _server;
    private volatile MeshNode? _node;

    /// <summary>Starts to listen, if an address is configured.</summary>
    /// <exception cref="MeshConfigurationException">The address cannot be used.</exception>
    public void Start()
    {
        if (options.Mesh.ManagementAddress.Length > 0)
        {
            Listen(IPEndPoint.Parse(options.Mesh.ManagementAddress));
        }
    }

    /// <summary>Serves a node that has started.</summary>
    public void Attach(MeshNode node) => _node = node;

    public async ValueTask DisposeAsync()
    {
        var server = Interlocked.Exchange(ref _server, null);
        if (server is not null)
        {
            await server.AbortAsync().ConfigureAwait(false);
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void Listen(IPEndPoint address)
    {
        _ = services.GetRequiredService<GrainMeter>(); // created now, so that it counts from the start
        var builder = BareServer.CreateBuilder(kestrel => kestrel.Listen(address));
        builder.Services.AddRoutingCore();
        var server = builder.Build();

        // Compiling the routes takes a second, and most processes are only ever probed.
        var api = new Lazy<RequestDelegate>(() => BuildApi(server));
        server.Run(context => AnswerAsync(context, api));
        try
        {
            Task.Run(() => server.StartAsync()).GetAwaiter().GetResult();
            _server = server;
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            ((IDisposable)server).Dispose();
            throw new MeshConfigurationException(NodeOptions.ManagementAddressKey, $"cannot listen on {address}: {exception.GetBaseException().Message}");
        }
    }

    private Task AnswerAsync(HttpContext context, Lazy<RequestDelegate> api)
    {
        if (_node is null || context.Request.Path.Value is Probes.LivenessPath or Probes.ReadinessPath)
        {
            return Probes.AnswerAsync(context, Health(), withDetails: MappedAccess.Problem(context) is null);
        }

        context.RequestServices = services;
        if (context.Request.Path == HealthEndpoints.MetricsPath)
        {
            return HealthEndpoints.AnswerMetricsAsync(context);
        }

        if (MappedAccess.IsLocal(context))
        {
            return api.Value(context);
        }

        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync("""{"error":"other machines may only ask for /healthz, /readyz and /metrics at this address"}""", context.RequestAborted);
    }

    /// <summary>A ready node is not enough here: the application's own ports are closed while its host starts or stops.</summary>
    private NodeHealth Health()
    {
        if (_node?.Health() is not { } health)
        {
            return Probes.Waiting;
        }

        var problem = _lifetime switch
        {
            { ApplicationStopping.IsCancellationRequested: true } => "the host is stopping",
            { ApplicationStarted.IsCancellationRequested: false } => "the host has not started yet",
            _ => null,
        };
        return health with { Checks = [.. health.Checks, new HealthCheck("application", problem is null, problem ?? "ok")] };
    }

    private RequestDelegate BuildApi(WebApplication server)
    {
        var pipeline = new ApplicationBuilder(server.Services);

        // The API needs reflection. The trimmer evaluates this switch, and leaves the API out of a trimmed program.
        if (JsonSerializer.IsReflectionEnabledByDefault)
        {
            UseApi(pipeline);
        }

        return pipeline.Build();
    }

    private void UseApi(ApplicationBuilder pipeline) => pipeline.UseRouting().UseEndpoints(endpoints => new MappedRoutes(endpoints, services).MapAll(""));
}

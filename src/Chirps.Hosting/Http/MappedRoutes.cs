using System.Diagnostics;
using Chirps.Hosting.Http;
using Chirps.Hosting.Page;
using Chirps.Node;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting;

/// <summary>Wraps the endpoints of a host for those of the mesh, which get additional services and pass each request through common checks.</summary>
internal sealed class MappedRoutes : IEndpointRouteBuilder
{
    private const int PagesMax = 32;
    private const int StreamsMax = 128;

    private readonly IEndpointRouteBuilder _routes;
    private readonly Dictionary<Type, object> _own;
    private readonly Lazy<StreamLimit> _streams;
    private readonly RequestEnd _end;

    public MappedRoutes(IEndpointRouteBuilder routes)
    {
        _routes = routes;
        var services = routes.ServiceProvider;
        var json = new JsonOptions();
        ApiJson.Configure(json);
        var source = new MeshPageSource(services, services.GetRequiredService<TimeProvider>(), dashboard: false, tokenNeeded: false);
        var feed = new LiveFeed(source, Options.Create(json), services.GetRequiredService<TimeProvider>(), services.GetRequiredService<ILoggerFactory>(), PagesMax);
        _own = new Dictionary<Type, object>
        {
            [typeof(IOptions<JsonOptions>)] = Options.Create(json),
            [typeof(IOptions<RouteHandlerOptions>)] = Options.Create(new RouteHandlerOptions { ThrowOnBadRequest = true }),
            [typeof(IPageSource)] = source,
            [typeof(LiveFeed)] = feed,
            [typeof(ILiveSource)] = new NodeSource(services),
        };
        // Created later, because routes are mapped before the node starts.
        _streams = new Lazy<StreamLimit>(() => new StreamLimit(StreamsMax, services.GetRequiredService<MeshNode>()));

        // Sample the counters from the start, so that the charts of the page have a history. The node exists when the host has started.
        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        _end = new RequestEnd(lifetime);
        lifetime.ApplicationStarted.Register(() => _ = feed.StartAsync(lifetime.ApplicationStopping));
    }

    public ICollection<EndpointDataSource> DataSources => _routes.DataSources;

    public IServiceProvider ServiceProvider => new MappedServices(_routes.ServiceProvider, _own);

    public IApplicationBuilder CreateApplicationBuilder() => _routes.CreateApplicationBuilder();

    /// <summary>Adds the common checks in front of an endpoint.</summary>
    public void Guard(EndpointBuilder endpoint)
    {
        var next = endpoint.RequestDelegate ?? throw new UnreachableException();
        endpoint.RequestDelegate = async context =>
        {
            if (MappedAccess.Problem(context) is { } problem)
            {
                context.Response.StatusCode = StatusCodes.Status403Forbidden;
                await context.Response.WriteAsJsonAsync(new { error = problem }, context.RequestAborted);
                return;
            }

            var services = context.RequestServices;
            context.RequestServices = new MappedServices(services, _own);
            try
            {
                await BadRequestMiddleware.InvokeAsync(context, inner => _end.InvokeAsync(inner, last => _streams.Value.InvokeAsync(last, next)));
            }
            finally
            {
                context.RequestServices = services;
            }
        };
    }
}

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

    public MappedRoutes(IEndpointRouteBuilder routes, IServiceProvider services)
    {
        _routes = routes;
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
        ServiceProvider = new MappedServices(services, _own);

        // Created later, because routes are mapped before the node starts.
        _streams = new Lazy<StreamLimit>(() => new StreamLimit(StreamsMax, services.GetRequiredService<MeshNode>()));

        // Sample the counters from the start, so that the charts of the page have a history. The node exists when the host has started.
        var lifetime = services.GetRequiredService<IHostApplicationLifetime>();
        _end = new RequestEnd(lifetime);
        lifetime.ApplicationStarted.Register(() => _ = feed.StartAsync(lifetime.ApplicationStopping));
    }

    public ICollection<EndpointDataSource> DataSources => _routes.DataSources;

    public IServiceProvider ServiceProvider { get; }

    public IApplicationBuilder CreateApplicationBuilder() => _routes.CreateApplicationBuilder();

    /// <summary>Maps all endpoints of the node below a prefix.</summary>
    public IEndpointConventionBuilder MapAll(string prefix)
    {
        var group = this.MapGroup(prefix);
        group.MapHealth(MappedAccess.HasAccessAsync);
        group.MapMembership();
        group.MapApi();
        group.MapMemberRows();
        group.MapStateStream();
        group.MapPage();
        ((IEndpointConventionBuilder)group).Add(Guard);
        return group;
    }

    /// <summary>Adds the common checks in front of an endpoint.</summary>
    private void Guard(EndpointBuilder endpoint)
    {
        var next = endpoint.RequestDelegate ?? throw new UnreachableException();
        endpoint.RequestDelegate = async context =>
        {
            var isProbe = context.GetEndpoint()?.Metadata.GetMetadata<ProbeMark>() is not null;
            if (!isProbe && MappedAccess.Problem(context) is { } problem)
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

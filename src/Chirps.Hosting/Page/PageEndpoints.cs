using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting.Page;

/// <summary>Serves the page at <c>/</c>, its files below <c>/page</c>, and its data at <c>/api/live</c>.</summary>
internal static class PageEndpoints
{
    /// <summary>Allows content from the node itself only, no inline scripts, and no frames on other sites.</summary>
    public const string ContentSecurityPolicy = "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

    private const string LiveBusySeconds = "5";

    /// <summary>Adds the services of the page.</summary>
    public static void AddPage(this IServiceCollection services, int clientsMax, Func<IServiceProvider, IPageSource> source)
    {
        services.AddSingleton(source);
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<LiveFeed>(provider, clientsMax));
        services.AddHostedService(provider => provider.GetRequiredService<LiveFeed>());
    }

    public static void MapPage(this IEndpointRouteBuilder routes)
    {
        // The page has relative links, so that it works below a prefix. For that, its address must end with a slash.
        routes.MapGet("/", (HttpContext context) => context.Request.Path.Value is { Length: > 0 } path && !path.EndsWith('/')
            ? Results.LocalRedirect($"~{path}/")
            : Asset(context, "index.html"));
        routes.MapGet("/page/{name}", (HttpContext context, string name) => Asset(context, name));
        routes.MapGet("/api/live", Live);
        routes.MapGet("/api/live/{id}", async (string id, IPageSource source) => await source.MemberAsync(id) is { } member
            ? Results.Ok(member)
            : Results.NotFound(new { error = $"no member '{id}'" }));
    }

    /// <summary>Returns one of the page's files, or 304 if it has not changed.</summary>
    public static IResult Asset(HttpContext context, string name)
    {
        if (!PageAssets.TryGet(name, out var asset))
        {
            return Results.NotFound();
        }

        context.Response.Headers.ContentSecurityPolicy = ContentSecurityPolicy;
        context.Response.Headers.CacheControl = "no-cache";
        return Results.Bytes(asset.Content, asset.Type, entityTag: asset.Tag);
    }

    private static async Task Live(HttpContext context, LiveFeed feed, IHostApplicationLifetime lifetime)
    {
        using var client = feed.TryOpen(context.Request.Headers["Last-Event-ID"]);
        if (client is null)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            context.Response.Headers.RetryAfter = LiveBusySeconds;
            await context.Response.WriteAsJsonAsync(new { error = "too many open pages (in chirps run, Chirps:Http:LivePagesMax)" }, context.RequestAborted);
            return;
        }

        context.Response.ContentType = "text/event-stream";
        context.Response.Headers.CacheControl = "no-store";
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, lifetime.ApplicationStopping, client.Cut);
        try
        {
            await context.Response.WriteAsync("retry: 2000\n\n", ending.Token);
            await foreach (var frame in client.Frames.ReadAllAsync(ending.Token))
            {
                await context.Response.Body.WriteAsync(frame, ending.Token);
                await context.Response.Body.FlushAsync(ending.Token);
            }
        }
        catch (OperationCanceledException)
        {
        }

        // The reader was too slow. A graceful end of the response would wait for it as well.
        if (client.Cut.IsCancellationRequested)
        {
            context.Abort();
        }
    }
}

using Chirps.Hosting.Http;
using Chirps.Hosting.Page;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Page;

/// <summary>Serves the page with the data of a simulated mesh, on a free loopback port.</summary>
internal sealed class PageHost : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly WarningWatch _warnings = new();

    private PageHost(WebApplication app)
    {
        _app = app;
        app.Services.GetRequiredService<ILoggerFactory>().AddProvider(_warnings);
    }

    public Uri Address => new(_app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());

    public LiveFeed Feed => _app.Services.GetRequiredService<LiveFeed>();

    /// <summary>Starts the host.</summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="livePagesMax">Maximum number of open pages.</param>
    /// <param name="more">Adds more routes.</param>
    /// <param name="port">The port of a previous host; 0 for a free one.</param>
    public static async Task<PageHost> StartAsync(SimulatedMesh mesh, int livePagesMax = 8, Action<WebApplication>? more = null, int port = 0)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls($"http://127.0.0.1:{port}");
        builder.Services.AddSingleton(TimeProvider.System);
        builder.Services.AddApiJson();
        builder.Services.AddPage(livePagesMax, _ => mesh);
        var app = builder.Build();
        app.MapPage();
        more?.Invoke(app);
        await app.StartAsync();
        return new PageHost(app);
    }

    /// <summary>Ends the host as a crash does: open pages lose their connection.</summary>
    public async ValueTask DisposeAsync()
    {
        _warnings.BeginTeardown();
        await _app.StopAsync();
        await _app.DisposeAsync();
    }
}

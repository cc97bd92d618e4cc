using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting.Http;

/// <summary>A web server that can run before the application's host has started. It reads no configuration, logs nothing, and leaves signals to that host.</summary>
internal static class BareServer
{
    public static WebApplicationBuilder CreateBuilder(Action<KestrelServerOptions> listen)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.AddServerHeader = false).ConfigureKestrel(listen);
        return builder;
    }

    /// <summary>Frees the address. Open connections are not awaited, because they would delay the node.</summary>
    public static Task AbortAsync(this WebApplication server) => server.StopAsync(new CancellationToken(canceled: true));

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

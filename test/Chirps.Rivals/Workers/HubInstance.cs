using Chirps.Hosting;
using Chirps.SignalR;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Rivals.Workers;

/// <summary>A web application with a hub. The variant is its backplane: <c>chirps</c> or <c>redis</c>.</summary>
internal static class HubInstance
{
    public const int Count = 3;

    public static async Task<IHubClients> StartAsync(WorkerSettings settings)
    {
        var builder = WebApplication.CreateSlimBuilder([$"--urls=http://127.0.0.1:{settings.Ports[settings.Index]}"]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        var backplane = $"127.0.0.1:{settings.Ports[^1]}";
        if (settings.Variant == "redis")
        {
            builder.Services.AddSignalR().AddStackExchangeRedis(backplane);
        }
        else
        {
            builder.Configuration["Chirps:Mesh:NodeId"] = $"n{settings.Index}";
            builder.Configuration["Chirps:Mesh:DataDirectory"] = Path.Combine(settings.Directory, $"chirps-{settings.Ports[^1]}");
            builder.Configuration["Chirps:Mesh:ListenAddress"] = settings.Index == 0 ? backplane : "127.0.0.1:0";
            builder.Configuration["Chirps:Mesh:Seeds:Nodes:0"] = backplane;
            builder.Services.AddChirps(builder.Configuration).AddSignalR().AddChirps();
        }

        var application = builder.Build();
        application.MapHub<GroupHub>("/hub");
        await application.StartAsync();
        while (application.Services.GetService<IMesh>()?.Status.Alive < Count)
        {
            await Task.Delay(100);
        }

        return application.Services.GetRequiredService<IHubContext<GroupHub>>().Clients;
    }

    internal sealed class GroupHub : Hub
    {
        public Task Join(string[] groups) => Task.WhenAll(groups.Select(group => Groups.AddToGroupAsync(Context.ConnectionId, group)));
    }
}

using Chirps.Benchmarks.Loopback;
using Chirps.Grains;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Idle;

/// <summary>The other process: an idle silo as a user starts it, with or without a node.</summary>
internal static class IdleHost
{
    public static async Task<int> RunAsync(string directory, string name, string[] seeds)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(FreePort.Take(), FreePort.Take(), null, "idle", $"idle-{name}");
            if (name != IdleBench.Bare)
            {
                silo.AddChirps(BenchSilo.Options(directory, name, seeds));
            }
        });
        using var host = builder.Build();
        await host.StartAsync();
        if (name != IdleBench.Bare)
        {
            await host.Services.GetRequiredService<IMesh>().Joined;
        }

        await ChildProcess.ServeAsync($"{Environment.ProcessId} {host.Services.GetService<IMesh>()?.Self.Address}", static _ => Task.FromResult(""));
        await host.StopAsync();
        return 0;
    }
}

using System.Diagnostics;
using System.Globalization;
using System.Net;
using Chirps.Benchmarks.Halves;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Network;
using Chirps.Benchmarks.Transport;
using Chirps.Clustering;
using Chirps.Grains;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Host = Microsoft.Extensions.Hosting.Host;

namespace Chirps.Benchmarks.Leases;

/// <summary>Measures how soon an Orleans cluster whose membership table is in the mesh works again, after all of its silos were killed at once and restarted on their disks.</summary>
internal static class SilosBench
{
    private const int Silos = 3;
    private const int SecondsMax = 20;

    public static async Task<int> RunAsync(int rounds)
    {
        Machine.Print();
        var table = new GoalTable();
        table.Section($"Time until all grains of {Silos} silos can be called");
        var directory = Directory.CreateTempSubdirectory("chirps-silos-").FullName;
        var ports = Enumerable.Range(0, Silos * 3).Select(static _ => FreePort.Take().ToString(CultureInfo.InvariantCulture)).ToArray();
        ChildProcess[] silos = [];
        try
        {
            var (first, _) = await TimeAsync();
            table.Figure("first start, from every silo", $"{first.TotalSeconds:F1} s");
            using var client = await ClientAsync(ports[(Silos * 2)..]);
            await CallAsync(client.Services);
            var (times, clients) = (new List<double>(), new List<double>());
            for (var round = 0; round < rounds; round++)
            {
                Array.ForEach(silos, static silo => silo.Kill());
                Array.ForEach(silos, static silo => silo.Dispose());
                var (time, since) = await TimeAsync();
                times.Add(time.TotalSeconds);
                await CallAsync(client.Services);
                clients.Add(Stopwatch.GetElapsedTime(since).TotalSeconds);
            }

            table.AtMost($"after a kill, from every silo, longest of {rounds}", times.Max(), SecondsMax, "s");
            table.AtMost($"after a kill, from a client, longest of {rounds}", clients.Max(), SecondsMax, "s");
            await client.StopAsync();
        }
        finally
        {
            Array.ForEach(silos, static silo => silo.Kill());
            Array.ForEach(silos, static silo => silo.Dispose());
            Directory.Delete(directory, recursive: true);
        }

        table.Summary();
        return 0;

        async Task<(TimeSpan Time, long Since)> TimeAsync()
        {
            var since = Stopwatch.GetTimestamp();
            silos = await Task.WhenAll(Enumerable.Range(0, Silos).Select(number => ChildProcess.StartAsync(["cluster-silo", directory, $"{number}", .. ports])));
            await Task.WhenAll(silos.Select(static silo => silo.AskAsync("call")));
            return (Stopwatch.GetElapsedTime(since), since);
        }
    }

    /// <summary>Runs one of the silos. The ports are those of all nodes, all silos and all gateways.</summary>
    public static async Task<int> RunSiloAsync(string directory, int number, int[] ports)
    {
        var options = BenchSilo.Options(directory, $"n{number}", [.. ports[..Silos].Select(static port => $"127.0.0.1:{port}")]);
        options.Mesh.ListenAddress = options.Mesh.Seeds.Nodes[number];
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Logging.AddProvider(new FileLogs(Path.Combine(directory, $"silo-{number}.log"))).SetMinimumLevel(LogLevel.Information);
        builder.UseOrleans(silo =>
        {
            silo.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = ("bench", "bench"));
            silo.ConfigureEndpoints(IPAddress.Loopback, ports[Silos + number], ports[(Silos * 2) + number]);
            silo.AddChirps(options).UseChirpsClustering();
        });
        using var host = builder.Build();
        await host.StartAsync();
        await ChildProcess.ServeAsync("", async _ =>
        {
            while (host.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Count(static member => member.Value.Status == SiloStatus.Active) < Silos)
            {
                await Task.Delay(20);
            }

            await CallAsync(host.Services);
            return "yes";
        });
        await host.StopAsync();
        return 0;
    }

    /// <summary>Calls grains on all silos, and repeats the calls until each grain has answered.</summary>
    private static async Task CallAsync(IServiceProvider services)
    {
        for (var grain = 0; grain < 60; grain++)
        {
            try
            {
                await services.GetRequiredService<IGrainFactory>().GetGrain<ICalledGrain>(grain).Count();
            }
            catch (Exception)
            {
                grain--;
                await Task.Delay(20);
            }
        }
    }

    private static async Task<IHost> ClientAsync(string[] gateways)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.UseOrleansClient(client => client.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = ("bench", "bench"))
            .UseChirpsClustering([.. gateways.Select(static port => $"127.0.0.1:{port}")]));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}

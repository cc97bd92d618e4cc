using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Benchmarks.Clusters;

/// <summary>Compares calls to another Orleans cluster over the mesh with those of an Orleans client with TLS, in alternating rounds. The called cluster has two silos in separate processes.</summary>
internal static class ClustersBench
{
    private static readonly int[] _inFlight = [1, 100];
    private static readonly string[] _names = ["over the mesh", "Orleans client with TLS"];

    public static async Task<int> RunAsync(bool quick)
    {
        Machine.Print();
        var directory = Directory.CreateTempSubdirectory("chirps-clusters-").FullName;
        Certificates.Create(directory);
        try
        {
            var (rounds, time) = quick ? (3, TimeSpan.FromSeconds(1)) : (7, TimeSpan.FromSeconds(3));
            int[] ports = [FreePort.Take(), FreePort.Take()], gateways = [FreePort.Take(), FreePort.Take()];
            using var first = await StartAsync(directory, "eu-1", "", ports[0], gateways[0], ports[0]);
            using var second = await StartAsync(directory, "eu-2", first.Fields[0], ports[1], gateways[1], ports[0]);
            var own = FreePort.Take();
            using var us = await ClustersSilo.StartAsync(directory, "us", "us-1", first.Fields[0], own, FreePort.Take(), own);
            using var client = await ClustersSilo.StartClientAsync(gateways);
            var clusters = us.Services.GetRequiredService<IClusters>();
            while (clusters.Known.FirstOrDefault(static one => one.Name == "eu")?.Nodes.Count != 2)
            {
                await Task.Delay(50);
            }

            IGrainFactory[] ways = [clusters["eu"], client.Services.GetRequiredService<IClusterClient>()];
            var table = new GoalTable();
            foreach (var count in _inFlight)
            {
                await CallsAsync(table, ways, count, rounds, time, [first, second]);
            }

            await LargeAsync(table, ways, rounds);
            table.Summary();
            await client.StopAsync();
            await us.StopAsync();
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        return 0;
    }

    private static Task<ChildProcess> StartAsync(string directory, string name, string seed, int port, int gateway, int primary)
        => ChildProcess.StartAsync("clusters-silo", directory, name, seed, Text(port), Text(gateway), Text(primary));

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static async Task CallsAsync(GoalTable table, IGrainFactory[] ways, int count, int rounds, TimeSpan time, ChildProcess[] silos)
    {
        table.Section($"{count} in flight, each to its own grain");
        foreach (var way in ways)
        {
            _ = await MeasureAsync(way, count, time, silos); // activates the grains
        }

        var results = await Rounds.TakeTurns([.. ways.Select(way => (Func<Task<Round>>)(() => MeasureAsync(way, count, time, silos)))], rounds);
        var ratios = results[0].Zip(results[1], static (mesh, client) => mesh.PerSecond / client.PerSecond).Order().ToArray();
        foreach (var (name, result) in _names.Zip(results))
        {
            var latency = Latency.Median([.. result.Select(static round => round.Latency)]);
            table.Figure(
                name,
                $"{Rounds.Median(result.Select(static round => round.PerSecond)):N0} calls/s, p50 {latency.P50:F0} µs, p99 {latency.P99:F0} µs, processor time "
                    + $"{Rounds.Median(result.Select(static round => round.Processor)):F1} µs a call, {Rounds.Median(result.Select(static round => round.Bytes)):F0} B allocated at the caller");
        }

        table.Figure("ratio of each round", string.Join(", ", ratios.Select(static ratio => ratio.ToString("F2", CultureInfo.InvariantCulture))));
        table.AtLeast("calls over the mesh / client with TLS", Rounds.Median(ratios), 1, "");
    }

    private static async Task LargeAsync(GoalTable table, IGrainFactory[] ways, int rounds)
    {
        table.Section("10 MB of arguments");
        var bytes = new byte[10_000_000];
        var results = await Rounds.TakeTurns([.. ways.Select(way => (Func<Task<double>>)(async () =>
        {
            var start = Stopwatch.GetTimestamp();
            _ = await way.GetGrain<IEchoGrain>(0).Take(bytes);
            return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }))], rounds + 1);
        table.Figure("over the mesh / client with TLS", $"{Rounds.Median(results[0].Skip(1)):F0} / {Rounds.Median(results[1].Skip(1)):F0} ms");
    }

    private static async Task<Round> MeasureAsync(IGrainFactory grains, int count, TimeSpan time, ChildProcess[] silos)
    {
        var (processor, bytes) = (await ProcessorAsync(silos), GC.GetTotalAllocatedBytes());
        var watch = Stopwatch.StartNew();
        var runs = await Task.WhenAll(Enumerable.Range(0, count).Select(number => Task.Run(async () =>
        {
            var ticks = new List<long>();
            var grain = grains.GetGrain<IEchoGrain>(number);
            while (watch.Elapsed < time)
            {
                var start = Stopwatch.GetTimestamp();
                if (await grain.Say(number) != number)
                {
                    throw new InvalidOperationException("The grain returned a wrong number.");
                }

                ticks.Add(Stopwatch.GetTimestamp() - start);
            }

            return ticks;
        })));
        var elapsed = watch.Elapsed;
        long[] all = [.. runs.SelectMany(static run => run)];
        return new Round(all.Length / elapsed.TotalSeconds, Latency.Of(all), (await ProcessorAsync(silos) - processor) * 1000 / all.Length, (double)(GC.GetTotalAllocatedBytes() - bytes) / all.Length);
    }

    /// <summary>Returns the processor time of all processes in milliseconds.</summary>
    private static async Task<double> ProcessorAsync(ChildProcess[] silos)
    {
        var total = Environment.CpuUsage.TotalTime.TotalMilliseconds;
        foreach (var silo in silos)
        {
            total += double.Parse((await silo.AskAsync())[0], CultureInfo.InvariantCulture);
        }

        return total;
    }

    private sealed record Round(double PerSecond, Latency Latency, double Processor, double Bytes);
}

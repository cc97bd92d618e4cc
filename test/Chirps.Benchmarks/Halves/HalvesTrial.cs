using System.Diagnostics;
using Chirps.Benchmarks.Network;

namespace Chirps.Benchmarks.Halves;

/// <summary>A cluster of four silos that is cut in half and joined again.</summary>
internal static class HalvesTrial
{
    private static readonly TimeSpan _formed = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _calm = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _look = TimeSpan.FromMilliseconds(500);

    /// <summary>Runs one cluster.</summary>
    /// <exception cref="InvalidOperationException">The cluster did not form.</exception>
    public static async Task<HalvesResult> RunAsync(HalvesKind kind, HalvesTable table, TimeSpan cut, TimeSpan watch)
    {
        using var lab = new NetworkLab();
        var directory = Directory.CreateTempSubdirectory("chirps-halves-").FullName;
        var silos = new List<HalvesSilo>();
        try
        {
            for (var number = 0; number < HalvesSilo.Count; number++)
            {
                silos.Add(await HalvesSilo.StartAsync(lab, directory, number, kind, table));
            }

            await FormAsync(silos);
            foreach (var silo in silos)
            {
                _ = await silo.AskAsync("begin");
            }

            await Task.Delay(_calm);
            return await CutAsync(lab, silos, cut, watch);
        }
        finally
        {
            silos.ForEach(static silo => silo.Dispose());
            if (Environment.GetEnvironmentVariable("CHIRPS_KEEP_LOGS") is null)
            {
                Directory.Delete(directory, recursive: true);
            }
        }
    }

    private static async Task FormAsync(List<HalvesSilo> silos)
    {
        for (var began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < _formed; await Task.Delay(_look))
        {
            var alive = await Task.WhenAll(silos.Select(static silo => silo.AskAsync()));
            if (alive.All(static one => one) && silos.TrueForAll(static silo => silo.Report.Active == HalvesSilo.Count))
            {
                return;
            }
        }

        throw new InvalidOperationException("The silos do not form a cluster.");
    }

    private static async Task<HalvesResult> CutAsync(NetworkLab lab, List<HalvesSilo> silos, TimeSpan cut, TimeSpan watch)
    {
        var lost = new SortedDictionary<int, TimeSpan>();
        var ended = new HashSet<HalvesSilo>();
        var began = Stopwatch.GetTimestamp();
        await AskAsync("");
        var before = silos.ToDictionary(static silo => silo.Number, static silo => silo.Report);
        lab.Block(Host.One, Host.Two);
        lab.Block(Host.Two, Host.One);
        await WatchAsync(cut);
        lab.Unblock(Host.One, Host.Two);
        lab.Unblock(Host.Two, Host.One);
        var healed = Stopwatch.GetTimestamp();
        await WatchAsync(cut + watch);
        await AskAsync("end");

        // A silo that was declared dead may keep running for a minute, until it reads that in the table.
        var left = silos.Where(silo => !lost.ContainsKey(silo.Number)).ToArray();
        return new HalvesResult(
            lost,
            silos.Sum(silo => silo.Report.Made - before[silo.Number].Made),
            silos.Sum(silo => silo.Report.Failed - before[silo.Number].Failed),
            left.Select(static silo => HalvesSilo.HostOf(silo.Number)).Distinct().Count() < 2 ? null : Stopwatch.GetElapsedTime(healed, left.Max(silo => Math.Max(healed, silo.Report.LastFailed))));

        async Task WatchAsync(TimeSpan until)
        {
            while (Stopwatch.GetElapsedTime(began) < until)
            {
                await AskAsync("");
                await Task.Delay(_look);
            }
        }

        async Task AskAsync(string line) => await Task.WhenAll(silos.Except(ended).ToArray().Select(async silo =>
        {
            var isRunning = await silo.AskAsync(line);
            lock (lost)
            {
                if (!isRunning)
                {
                    _ = ended.Add(silo);
                    _ = lost.TryAdd(silo.Number, Stopwatch.GetElapsedTime(began));
                }

                foreach (var dead in silo.Report.Dead)
                {
                    _ = lost.TryAdd(dead, Stopwatch.GetElapsedTime(began));
                }
            }
        }));
    }
}

using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Leases;

/// <summary>Compares leases with the locks of etcd. Both have three voters and sync all writes to disk.</summary>
internal static class LeaseBench
{
    private const string Voters = "n0,n1,n2";
    private const double IdleMax = 0.3;

    public static async Task<int> RunAsync(bool quick, params string[] sections)
    {
        Machine.Print();
        var rounds = quick ? 3 : 8;
        var root = Path.Combine(AppContext.BaseDirectory, $"leases-{Guid.NewGuid():N}");
        Directory.CreateDirectory(root);
        var table = new GoalTable();
        var nodes = new List<ChildProcess>();
        try
        {
            foreach (var name in new[] { "n0", "n1", "n2", "client" })
            {
                nodes.Add(await ChildProcess.StartAsync(["lease-node", root, name, Voters, .. nodes.Take(1).Select(static node => node.Fields[0])]));
            }

            await Task.WhenAll(nodes.Select(static node => node.AskAsync("voting")));
            using (var etcd = await EtcdCluster.StartAsync(Path.Combine(root, "etcd")))
            {
                await Sections.RunAsync(sections,
                [
                    ("locks", () => LocksAsync(table, nodes[3], etcd, quick ? 1 : 2, rounds)),
                    ("takeover", () => EtcdTakeoverAsync(table, etcd, rounds)),
                ]);
            }

            await Sections.RunAsync(sections,
            [
                ("idle", () => IdleAsync(table, nodes, quick ? 10 : 30)),
                ("takeover", () => TakeoverAsync(table, nodes, root, rounds)),
            ]);
        }
        finally
        {
            nodes.ForEach(static node => node.Dispose());
            Directory.Delete(root, recursive: true);
        }

        table.Summary();
        return 0;
    }

    /// <summary>Measures how fast a fourth process acquires and releases leases, in alternating rounds with locks of etcd.</summary>
    private static async Task LocksAsync(GoalTable table, ChildProcess client, EtcdCluster? etcd, int seconds, int rounds)
    {
        table.Section(
            etcd is null ? "Leases with three voters. To compare them with etcd: apt-get install etcd-server" : "Leases with three voters, compared with the locks of etcd with three members");
        foreach (var (name, atATime) in new[] { ("one after the other", 1), ("256 at a time", 256) })
        {
            List<Func<Task<(double PerSecond, Latency Latency)>>> cases = [() => LocksAsync(client, atATime, seconds)];
            if (etcd is not null)
            {
                cases.Add(() => etcd.LocksAsync(atATime, TimeSpan.FromSeconds(seconds)));
            }

            _ = await Rounds.TakeTurns(cases, 1);
            var results = await Rounds.TakeTurns(cases, rounds * 2);
            table.Figure(name, string.Join("; etcd ", results.Select(Text)));
            if (results is [var own, var other])
            {
                table.AtLeast($"{name}, compared with etcd", Rounds.Median(own.Zip(other, static (a, b) => a.PerSecond / b.PerSecond)), 1, "times");
            }
        }
    }

    private static async Task EtcdTakeoverAsync(GoalTable table, EtcdCluster? etcd, int rounds)
    {
        table.Section("Time until the next process has the lease");
        if (etcd is null)
        {
            return;
        }

        var times = new List<TimeSpan>();
        for (var round = 0; round < rounds; round++)
        {
            times.Add(await etcd.TakeoverAsync(round));
        }

        times.Sort();
        table.Figure($"etcd: after the loss of the holder, {rounds} rounds", $"median {times[rounds / 2].TotalMilliseconds:F0} ms, longest {times[^1].TotalMilliseconds:F0} ms");
    }

    /// <summary>Measures how much more processor time a voter needs than a node that does not vote, while no lease is held.</summary>
    private static async Task IdleAsync(GoalTable table, List<ChildProcess> nodes, int seconds)
    {
        table.Section("Voters while no lease is held");
        await Task.Delay(TimeSpan.FromSeconds(15)); // until the earlier sessions have ended
        var before = await ProcessorAsync(nodes);
        await Task.Delay(TimeSpan.FromSeconds(seconds));
        var after = await ProcessorAsync(nodes);
        var percent = before.Zip(after, (first, last) => (last - first) / (seconds * 10.0)).ToArray();
        table.AtMost("processor time of a voter above a non-voter", percent.Take(3).Max() - percent[3], IdleMax, "% of a core");
    }

    private static async Task TakeoverAsync(GoalTable table, List<ChildProcess> nodes, string root, int rounds)
    {
        var (killed, stopped) = (new List<TimeSpan>(), new List<TimeSpan>());
        for (var round = 0; round < rounds * 2; round++)
        {
            // In every second round, the holder is also the leader of the voters.
            var index = 0;
            for (var candidate = 0; candidate < 3; candidate++)
            {
                if ((await nodes[candidate].AskAsync("leads"))[0] == "yes" == (round % 2 == 0))
                {
                    index = candidate;
                }
            }

            await nodes[index].AskAsync($"hold round-{round}");
            var next = nodes[3].AskAsync($"hold round-{round}");
            await Task.Delay(500);
            var isKilled = round < rounds;
            var since = Stopwatch.GetTimestamp();
            if (isKilled)
            {
                nodes[index].Kill();
            }
            else
            {
                await nodes[index].AskAsync("stop");
            }

            await next;
            (isKilled ? killed : stopped).Add(Stopwatch.GetElapsedTime(since));
            nodes[index].Dispose();
            nodes[index] = await ChildProcess.StartAsync("lease-node", root, $"n{index}", Voters, nodes[(index + 1) % 3].Fields[0]);
            await nodes[index].AskAsync("voting");
            await Task.Delay(2000);
        }

        killed.Sort();
        stopped.Sort();
        table.AtMost($"after the holder was killed, longest of {rounds}", killed[^1].TotalSeconds, 3, "s");
        table.Figure("of those, median", $"{killed[rounds / 2].TotalMilliseconds:F0} ms");
        table.AtMost($"after the holder has stopped, longest of {rounds}", stopped[^1].TotalSeconds, 0.2, "s");
    }

    private static async Task<double[]> ProcessorAsync(List<ChildProcess> nodes)
        => [.. (await Task.WhenAll(nodes.Select(static node => node.AskAsync("processor")))).Select(static fields => double.Parse(fields[0], CultureInfo.InvariantCulture))];

    private static async Task<(double PerSecond, Latency Latency)> LocksAsync(ChildProcess node, int atATime, int seconds)
    {
        var fields = (await node.AskAsync($"locks {atATime} {seconds}")).Select(static field => double.Parse(field, CultureInfo.InvariantCulture)).ToArray();
        return (fields[0], new Latency(fields[1], fields[2]));
    }

    private static string Text(List<(double PerSecond, Latency Latency)> runs)
    {
        var latency = Latency.Median([.. runs.Select(static run => run.Latency)]);
        return $"{Rounds.Median(runs.Select(static run => run.PerSecond)):F0}/s, p50 {latency.P50 / 1000:F1} ms, p99 {latency.P99 / 1000:F1} ms";
    }
}

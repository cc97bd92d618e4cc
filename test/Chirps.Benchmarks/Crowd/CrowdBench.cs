using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Crowd;

/// <summary>How the cost of a node and the time for news grow with the mesh. Each node is a process with Native AOT and the default settings.</summary>
internal static class CrowdBench
{
    private const int Victims = 3;
    private const int StartedTogether = 8;

    private static readonly TimeSpan _freezeTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan _recoveryMax = TimeSpan.FromMinutes(2);
    private static readonly string _program = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "crowd", "Chirps.Crowd"));

    public static int[] Sizes => [16, 32, 64, 128];

    /// <param name="quick">Whether the largest mesh idles as briefly as the others, and only an eighth of its nodes is replaced.</param>
    /// <param name="sizes">The numbers of nodes, ascending.</param>
    public static async Task<int> RunAsync(bool quick, int[] sizes)
    {
        Machine.Print();
        var table = new GoalTable();
        var processor = new List<double>();
        foreach (var size in sizes)
        {
            table.Section($"{size} nodes");
            using var crowd = new NodeCrowd(_program);
            await StartAsync(crowd, size, table);
            processor.Add(await IdleAsync(crowd, TimeSpan.FromSeconds(size == sizes[^1] && !quick ? 600 : 10), table));
            table.AtMost($"idle: processor, to that of {sizes[0]} nodes", processor[^1] / processor[0], 1.5, "x");
            await SpreadAsync(crowd, table);
            if (size == sizes[^1])
            {
                await ReplaceAsync(crowd, quick ? size / 8 : crowd.Nodes.Count, table);
                await FreezeAsync(crowd, size / 8, table);
            }
        }

        table.Summary();
        return 0;
    }

    private static async Task StartAsync(NodeCrowd crowd, int size, GoalTable table)
    {
        var start = Stopwatch.GetTimestamp();
        await crowd.StartAsync("node-0");
        foreach (var names in Enumerable.Range(1, size - 1).Select(index => index < size - Victims ? $"node-{index}" : $"victim-{size - 1 - index}").Chunk(StartedTogether))
        {
            await crowd.StartAsync(names);
        }

        table.Figure("from the first start until all see all", $"{await crowd.SecondsUntilAsync($"members {size}", start),9:F2} s");
    }

    /// <returns>The share of a core that a node uses.</returns>
    private static async Task<double> IdleAsync(NodeCrowd crowd, TimeSpan time, GoalTable table)
    {
        await Task.Delay(TimeSpan.FromSeconds(10)); // the gossip about the last nodes ends
        var (before, watch) = (await crowd.TotalsAsync(), Stopwatch.StartNew());
        await Task.Delay(time);
        var (after, seconds) = (await crowd.TotalsAsync(), watch.Elapsed.TotalSeconds);
        var processor = Rate(static node => node.Processor.TotalSeconds);
        table.Figure("idle: processor of a node", $"{100 * processor,9:F2} % of a core");
        table.Figure("idle: memory of a node, with shared code", $"{after.Average(static node => node.Memory) / 1e6,9:F0} MB");
        table.Figure("idle: packets that a node sends", $"{Rate(static node => node.Packets),9:F1} /s");
        table.Figure("idle: connections of a node", $"{after.Average(static node => node.Connections),9:F0}");
        table.AtMost("needless durable servers", crowd.HasStore ? 1 : 0, 0, "");
        var inStart = before.Sum(static node => node.FalseDeaths);
        table.AtMost("false deaths in the start", inStart, 0, "");
        table.AtMost($"false deaths in {seconds:F0} s after it", after.Sum(static node => node.FalseDeaths) - inStart, 0, "");
        return processor;

        double Rate(Func<NodeTotals, double> total) => (after.Average(total) - before.Average(total)) / seconds;
    }

    private static async Task SpreadAsync(NodeCrowd crowd, GoalTable table)
    {
        var (key, kill) = (0.0, 0.0);
        for (var round = 0; round < Victims; round++)
        {
            var start = Stopwatch.GetTimestamp();
            await crowd.Nodes[round].AskAsync($"set key-{round}");
            key = Math.Max(key, await crowd.SecondsUntilAsync($"key-{round}", start));

            using var victim = crowd.Nodes[^1];
            crowd.Nodes.Remove(victim);
            start = Stopwatch.GetTimestamp();
            victim.Kill();
            kill = Math.Max(kill, await crowd.SecondsUntilAsync($"Dead victim-{round}", start));
        }

        table.Figure($"all know of a key-value, longest of {Victims}", $"{key,9:F2} s");
        table.AtMost($"all know of a kill, longest of {Victims}", kill, 3, "s");
    }

    /// <summary>Stops the oldest node and starts one with a new name, again and again, while each node sends five messages a second.</summary>
    private static async Task ReplaceAsync(NodeCrowd crowd, int count, GoalTable table)
    {
        await Task.WhenAll(crowd.Nodes.Select(static node => node.AskAsync("send")));
        var (totals, start) = (new List<NodeTotals>(), Stopwatch.GetTimestamp());
        for (var index = 0; index < count; index++)
        {
            using (var oldest = crowd.Nodes[0])
            {
                crowd.Nodes.Remove(oldest);
                totals.Add(await NodeTotals.OfAsync(oldest));
            }

            await crowd.StartAsync($"new-{index}");
            await crowd.SecondsUntilAsync($"Alive new-{index}", start);
            await crowd.Nodes[^1].AskAsync("send");
        }

        table.Figure($"{count} nodes replaced under traffic, each in", $"{Stopwatch.GetElapsedTime(start).TotalSeconds / count,9:F2} s");
        totals.AddRange(await crowd.TotalsAsync());
        table.Figure("messages delivered, and not delivered", $"{totals.Sum(static node => node.Delivered),9} {totals.Sum(static node => node.Undelivered)}");
        table.Figure("garbage collection paused a node for at most", $"{totals.Max(static node => node.GcPauses).TotalSeconds,9:F2} s in all");
        table.AtMost("false deaths until here", totals.Sum(static node => node.FalseDeaths), 0, "");
    }

    /// <summary>Freezes nodes until they are declared dead. Their return must not overload the mesh for good.</summary>
    private static async Task FreezeAsync(NodeCrowd crowd, int count, GoalTable table)
    {
        var frozen = crowd.Nodes[..count];
        frozen.ForEach(static node => node.Signal("STOP"));
        await Task.Delay(_freezeTime);
        frozen.ForEach(static node => node.Signal("CONT"));
        var watch = Stopwatch.StartNew();
        while (watch.Elapsed <= _recoveryMax && !await crowd.HasOneViewAsync())
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
        }

        table.AtMost($"{count} nodes frozen for {_freezeTime.TotalSeconds} s: all see all after", watch.Elapsed.TotalSeconds, _recoveryMax.TotalSeconds, "s");
    }
}

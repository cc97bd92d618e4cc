using System.Diagnostics;
using Chirps.Benchmarks.Transport;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Benchmarks.Membership;

/// <summary>Many nodes in this process, over QUIC on loopback: their cost, and how soon the others detect that five have stopped.</summary>
internal static class RealNodes
{
    private const int Crashes = 5;

    private static readonly TimeSpan _steady = TimeSpan.FromSeconds(20);

    public static async Task RunAsync(GoalTable table, int count)
    {
        table.Section($"{count} nodes in one process over QUIC on loopback");
        using var process = Process.GetCurrentProcess();
        await using var mesh = new LocalNodes();
        using var handshakes = new MeterTotal("chirps.transport.handshakes"); // both ends count each
        GC.Collect();
        process.Refresh();
        var memory = process.WorkingSet64;
        var watch = Stopwatch.StartNew();
        await mesh.StartAsync(count);
        var nodes = mesh.Running;
        await Until(nodes, view => view.Count(MemberStatus.Alive) == count);
        table.Figure("all started and known to all", $"{watch.Elapsed.TotalSeconds:F1} s");

        // After a round of probes, each node has a connection to every other one.
        await Task.Delay(_steady);
        process.Refresh();
        var cpu = process.TotalProcessorTime;
        watch.Restart();
        await Task.Delay(_steady);
        process.Refresh();
        table.Figure("CPU of each node, of one core", $"{(process.TotalProcessorTime - cpu).TotalMilliseconds / watch.Elapsed.TotalMilliseconds / count * 100:F2} %");
        table.Figure("memory of each node, its connections included", $"{(process.WorkingSet64 - memory) / 1048576.0 / count:F1} MiB");
        table.Figure("connections of each node", $"{nodes.Average(node => node.Report().Connections):F0}");
        table.Figure("handshakes for each connection", $"{handshakes.Value / nodes.Average(node => node.Report().Connections) / count:F2}");

        var victims = nodes[^Crashes..];
        nodes.RemoveRange(count - Crashes, Crashes);
        var stopped = DateTimeOffset.UtcNow;
        await Task.WhenAll(victims.Select(victim => Task.Run(async () => await victim.DisposeAsync())));
        await Until(nodes, view => view.Count(MemberStatus.Dead) >= Crashes);
        var gone = victims.Select(victim => victim.Membership.Self.Id).ToHashSet();
        var last = nodes.Max(node => node.Membership.Members.Where(member => gone.Contains(member.Id)).Max(node.Membership.Since));
        table.AtMost($"{Crashes} stop at once: declared dead by all others", (last - stopped).TotalSeconds, 3, "s");
        table.AtMost("others declared dead meanwhile", nodes.Max(node => node.Membership.Count(MemberStatus.Dead)) - Crashes, 0, "nodes");
    }

    private static async Task Until(IReadOnlyList<MeshNode> nodes, Func<MembershipView, bool> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (!nodes.All(node => condition(node.Membership)))
        {
            await Task.Delay(20, timeout.Token);
        }
    }
}

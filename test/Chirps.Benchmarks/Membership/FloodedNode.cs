using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Benchmarks.Membership;

/// <summary>The effect of a flood from a client without a trusted certificate on a node and its mesh: the latency of acknowledged messages to it, and false suspicions.</summary>
internal static class FloodedNode
{
    private const int Nodes = 5;

    private static readonly TimeSpan _settle = TimeSpan.FromSeconds(3);

    public static async Task RunAsync(GoalTable table, TimeSpan duration)
    {
        await using var mesh = new LocalNodes();
        await mesh.StartAsync(Nodes);
        var nodes = mesh.Running;
        await Task.Delay(_settle);
        table.Section($"A stranger floods one of {Nodes} nodes for {duration.TotalSeconds:F0} s: acknowledged messages of 64 bytes to it, microseconds, and false suspicions");
        await MeasureAsync("alone", static (_, stop) => stop.WaitHandle.WaitOne() ? 0 : 0);
        await MeasureAsync("under random datagrams", Flood.Datagrams);
        await MeasureAsync("under handshakes of a foreign authority", Flood.Handshakes);

        async Task MeasureAsync(string name, Func<int, CancellationToken, long> flood)
        {
            var target = nodes[^1].Membership.Self;
            var feeds = nodes.ConvertAll(static node => node.WatchMembership());
            using var stop = new CancellationTokenSource(duration);
            var flooding = Task.Factory.StartNew(() => flood(target.Address.ToIPEndPoint().Port, stop.Token), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            var taken = new List<long>();
            while (!stop.IsCancellationRequested)
            {
                var start = Stopwatch.GetTimestamp();
                _ = await nodes[0].SendAsync(target.Id, new byte[64], Profile.Control, "flooded", cancellationToken: CancellationToken.None);
                taken.Add(Stopwatch.GetTimestamp() - start);
            }

            var sent = await flooding;
            feeds.ForEach(static feed => feed.Dispose());
            var accused = feeds.Sum(static feed => Suspicions(feed));
            var latency = Latency.Of([.. taken]);
            table.Figure(name, $"p50 {latency.P50,7:F1}  p99 {latency.P99,7:F1}   {sent,9} sent");
            table.AtMost("  false suspicions, all nodes together", accused, 0, "");
        }
    }

    private static int Suspicions(MembershipFeed feed)
    {
        var count = 0;
        while (feed.Changes.TryRead(out var record))
        {
            count += record.Change.NewStatus is MemberStatus.Suspect or MemberStatus.Dead ? 1 : 0;
        }

        return count;
    }
}

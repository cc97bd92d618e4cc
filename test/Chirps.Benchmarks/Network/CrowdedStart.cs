using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Engine.Membership;

namespace Chirps.Benchmarks.Network;

/// <summary>Starts many silos on this machine, ten at a time, and kills and restarts one before all know each other. The machine is overloaded, so all responses are late.</summary>
internal static class CrowdedStart
{
    /// <summary>The name of this benchmark on the command line.</summary>
    public const string Name = "silos";

    private const int Nodes = 60;
    private const int Group = 10;
    private const int Victim = 7;

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(500);

    /// <summary>How long after the kill an incomplete run ends.</summary>
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(4);

    public static async Task RunAsync(GoalTable table)
    {
        table.Section($"Crowded start: {Nodes} silos on {Environment.ProcessorCount} processors, in groups of {Group}, one killed and started again before the mesh is complete");
        var directory = Directory.CreateTempSubdirectory("chirps-crowd-").FullName;
        var nodes = new List<ChildProcess>();
        var watch = Stopwatch.StartNew();
        try
        {
            nodes.Add(await StartAsync(directory, "node-0"));
            while (nodes.Count < Nodes)
            {
                var first = nodes.Count;
                nodes.AddRange(await Task.WhenAll(Enumerable.Range(first, Math.Min(Group, Nodes - first)).Select(index => StartAsync(directory, $"node-{index}", nodes[0].Fields[0]))));
            }

            table.Figure("all processes have started after", $"{watch.Elapsed.TotalSeconds,9:F1} s");
            using var victim = nodes[Victim];
            nodes.RemoveAt(Victim);
            victim.Kill();
            var killed = watch.Elapsed;
            (TimeSpan? missed, TimeSpan? complete, var wrong) = (null, null, 0);
            while (watch.Elapsed - killed < _limit && complete is null)
            {
                await Task.Delay(_pause);
                var reports = await Task.WhenAll(nodes.Select(static node => node.AskAsync($"node-{Victim}")));
                var figures = reports.Select(static fields => fields.Select(static field => int.Parse(field, CultureInfo.InvariantCulture)).ToArray()).ToList();
                wrong = figures.Sum(static one => one[2]);
                if (missed is not null)
                {
                    complete = figures.TrueForAll(static one => one[0] == Nodes) ? watch.Elapsed : null;
                }
                else if (figures.TrueForAll(static one => one[1] == 0))
                {
                    missed = watch.Elapsed - killed;
                    nodes.Add(await StartAsync(directory, $"node-{Victim}", nodes[0].Fields[0]));
                }
            }

            table.AtMost("all nodes see all members after", complete?.TotalSeconds ?? double.PositiveInfinity, 90, "s");
            table.AtMost("all nodes report the killed one dead after", missed?.TotalSeconds ?? double.PositiveInfinity, 10, "s");
            table.AtMost("reports that a live member is dead", wrong, 0, "");
        }
        finally
        {
            // Stop all nodes concurrently. One after the other, each would wait for nodes that are still running.
            await Task.WhenAll(nodes.Select(static node => Task.Run(node.Dispose)));
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>Starts a silo with the setting of the runtime that <c>chirps</c> has: methods are optimized after 1,000 calls. The variable is hexadecimal.</summary>
    private static Task<ChildProcess> StartAsync(params string[] arguments) => ChildProcess.StartAsync(["env", "DOTNET_TC_CallCountThreshold=3E8"], ["crowd-node", .. arguments]);

    /// <summary>
    /// Runs one of the processes. For each name of a member in its input, it prints the number of present members, whether the named one is present, and how many other members it has reported dead.
    /// </summary>
    internal static async Task<int> RunNodeAsync(string directory, string name, string[] seeds)
    {
        await using var silo = await BenchSilo.StartAsync(directory, name, seeds);
        var node = silo.Node;
        using var feed = node.WatchMembership();
        var deaths = new List<string>();
        await ChildProcess.ServeAsync(node.Membership.Self.Address.ToString(), line =>
        {
            while (feed.Changes.TryRead(out var record))
            {
                if (record.Change.NewStatus == MemberStatus.Dead)
                {
                    deaths.Add(record.Change.Member.Id.ToString());
                }
            }

            var present = node.Membership.Members.Where(static member => member.IsPresent).ToList();
            return Task.FromResult(string.Create(CultureInfo.InvariantCulture, $"{present.Count} {present.Count(member => member.Id.ToString() == line)} {deaths.Count(dead => dead != line)}"));
        });
        return 0;
    }
}

using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Crowd;

/// <summary>Five nodes that each have a CPU limit, a lease, and an application thread that uses up the limit. Needs root.</summary>
internal static class QuotaBench
{
    private const int Nodes = 5;
    private const string Version1 = "/sys/fs/cgroup/cpu";

    private static readonly TimeSpan _time = TimeSpan.FromMinutes(1);

    public static async Task<int> RunAsync(int[] limits)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            Console.Error.WriteLine("This benchmark needs root, to create cgroups.");
            return 1;
        }

        Machine.Print();
        var table = new GoalTable();
        foreach (var millicores in limits)
        {
            table.Section($"{Nodes} busy nodes with {millicores} millicores each, from their start until {_time.TotalSeconds} s after all hold a lease");
            await MeasureAsync(millicores, table);
        }

        table.Summary();
        return 0;
    }

    private static async Task MeasureAsync(int millicores, GoalTable table)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-quota-");
        var groups = Enumerable.Range(0, Nodes).Select(index => CreateGroup($"{directory.Name}-{index}", millicores)).ToList();
        var nodes = new List<ChildProcess>();
        try
        {
            var watch = Stopwatch.StartNew();
            nodes.Add(await StartAsync(0));
            nodes.AddRange(await Task.WhenAll(Enumerable.Range(1, Nodes - 1).Select(index => StartAsync(index, nodes[0].Fields[0]))));
            await Task.WhenAll(nodes.Select(static node => node.AskAsync()));
            table.Figure("all hold a lease after", $"{watch.Elapsed.TotalSeconds,9:F1} s");
            await Task.Delay(_time);
            var counts = await Task.WhenAll(nodes.Select(static node => node.AskAsync()));
            table.Figure("suspicions", $"{counts.Sum(static node => int.Parse(node[0], null)),9}");
            table.AtMost("false deaths", counts.Sum(static node => int.Parse(node[1], null)), 0, "");
            table.AtMost("lost leases", counts.Sum(static node => int.Parse(node[2], null)), 0, "");
        }
        finally
        {
            nodes.ForEach(static node => node.Kill());
            nodes.ForEach(static node => node.Dispose());
            groups.ForEach(Directory.Delete);
            directory.Delete(recursive: true);
        }

        Task<ChildProcess> StartAsync(int index, params string[] seeds)
            => ChildProcess.StartAsync(["sh", "-c", """echo $$ >"$0/cgroup.procs" && exec "$@" """, groups[index]], ["quota-node", directory.FullName, $"node-{index}", .. seeds]);
    }

    /// <summary>Creates a cgroup with a quota for the default period of 100 ms, as Kubernetes does.</summary>
    private static string CreateGroup(string name, int millicores)
    {
        var (parent, quota) = Directory.Exists(Version1) ? (Version1, "cpu.cfs_quota_us") : ("/sys/fs/cgroup", "cpu.max");
        var group = Directory.CreateDirectory(Path.Combine(parent, name)).FullName;
        File.WriteAllText(Path.Combine(group, quota), $"{millicores * 100}");
        return group;
    }
}

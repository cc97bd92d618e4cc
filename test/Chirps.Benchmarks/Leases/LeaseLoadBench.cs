using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Leases;

/// <summary>Measures loads near the limits of leases and values. Each gets three new voters with a heap of 256 MiB, and a fourth process that causes the load.</summary>
public static class LeaseLoadBench
{
    /// <summary>Stands for the memory of a voter that no longer works.</summary>
    public const string Failed = "FAILED";

    private const string Voters = "n0,n1,n2";

    private static readonly string[] _heapLimit = ["env", "DOTNET_GCHeapHardLimit=0x10000000"];
    private static readonly string[] _loads =
    [
        "writes-in-turn 100",
        "writes-at-once 100",
        "rewrites 10",
        "large-watches 100",
        "watches 17000",
        "handover 500",
        "handover 5000",
        "list 60000",
        "list-long-names 4300",
    ];

    public static async Task<int> RunAsync(string[] names)
    {
        Machine.Print();
        var table = new GoalTable();
        table.Section("Loads near the limits. Large values have 1 MiB");
        foreach (var load in _loads.Where(load => names.Length == 0 || names.Contains(load.Split(' ')[0])))
        {
            table.Figure(load, await MeasureAsync(load, TimeSpan.FromSeconds(25)));
        }

        return 0;
    }

    public static async Task<string> MeasureAsync(string load, TimeSpan timeout)
    {
        var root = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, $"leases-{Guid.NewGuid():N}")).FullName;
        var nodes = new List<ChildProcess>();
        try
        {
            foreach (var name in new[] { "n0", "n1", "n2", "client" })
            {
                nodes.Add(await ChildProcess.StartAsync(name == "client" ? [] : _heapLimit, ["lease-node", root, name, Voters, .. nodes.Take(1).Select(static node => node.Fields[0])]));
            }

            await Task.WhenAll(nodes.Select(static node => node.AskAsync("voting")));
            var result = string.Join(' ', await nodes[3].AskAsync($"load {load} {timeout}"));
            var memory = await Task.WhenAll(nodes.Take(3).Select(PeakMemoryAsync));
            return $"{result}; peak memory of the voters {string.Join(", ", memory)} MiB";
        }
        finally
        {
            nodes.ForEach(static node => node.Dispose());
            Directory.Delete(root, recursive: true);
        }
    }

    private static async Task<string> PeakMemoryAsync(ChildProcess node)
    {
        try
        {
            return (await node.AskAsync("memory"))[0];
        }
        catch (Exception exception) when (exception is IOException or InvalidOperationException)
        {
            return Failed;
        }
    }
}

using System.Diagnostics;
using Chirps.Benchmarks.Loopback;

namespace Chirps.Benchmarks.Crowd;

/// <summary>A mesh of processes of <c>test/Chirps.Crowd</c> on loopback.</summary>
internal sealed class NodeCrowd(string program) : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-crowd-").FullName;

    /// <summary>The running nodes, the oldest first.</summary>
    public List<ChildProcess> Nodes { get; } = [];

    /// <summary>Whether a node has started the server for durable messages, which none of them uses.</summary>
    public bool HasStore => Directory.Exists(Path.Combine(_directory, "iggy"));

    /// <summary>Starts nodes at the same time. Their seed is the oldest node.</summary>
    public async Task StartAsync(params string[] names)
    {
        var seeds = Nodes.Take(1).Select(static seed => $"--Chirps:Mesh:Seeds:Nodes:0={seed.Fields[0]}");
        string[] command = [program, "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:DataDirectory={_directory}", .. seeds];
        Nodes.AddRange(await Task.WhenAll(names.Select(name => ChildProcess.StartProgramAsync([.. command, $"--Chirps:Mesh:NodeId={name}"]))));
    }

    /// <summary>Waits until every node has seen an event, and returns the seconds from <paramref name="start"/> until the last one did.</summary>
    public async Task<double> SecondsUntilAsync(string name, long start)
    {
        var last = start;
        foreach (var node in Nodes)
        {
            last = Math.Max(last, long.Parse((await node.AskAsync($"when {name}"))[0], null));
        }

        return Stopwatch.GetElapsedTime(start, last).TotalSeconds;
    }

    /// <summary>Returns whether every node sees all others alive now.</summary>
    public async Task<bool> HasOneViewAsync()
        => Array.TrueForAll(await Task.WhenAll(Nodes.Select(static node => node.AskAsync("alive"))), answer => int.Parse(answer[0], null) == Nodes.Count);

    public Task<NodeTotals[]> TotalsAsync() => Task.WhenAll(Nodes.Select(NodeTotals.OfAsync));

    public void Dispose()
    {
        Nodes.ForEach(static node => node.Kill());
        Nodes.ForEach(static node => node.Dispose());
        Directory.Delete(_directory, recursive: true);
    }
}

/// <summary>What a node has used and seen since its start.</summary>
internal sealed record NodeTotals(TimeSpan Processor, long Memory, long Packets, long Connections, long FalseDeaths, long Delivered, long Undelivered, TimeSpan GcPauses)
{
    public static async Task<NodeTotals> OfAsync(ChildProcess node)
    {
        var fields = Array.ConvertAll(await node.AskAsync("totals"), static field => long.Parse(field, null));
        return new(TimeSpan.FromTicks(fields[0]), fields[1], fields[2], fields[3], fields[4], fields[5], fields[6], TimeSpan.FromTicks(fields[7]));
    }
}

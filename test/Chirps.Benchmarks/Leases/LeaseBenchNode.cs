using System.Diagnostics;
using System.Globalization;
using Chirps.Benchmarks.Loopback;
using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Benchmarks.Leases;

/// <summary>Runs one of the processes: a host with leases that executes commands from its standard input.</summary>
internal sealed class LeaseBenchNode(IHost host)
{
    private readonly ILeases _leases = host.Services.GetRequiredService<ILeases>();
    private readonly KnownGroup _voter = host.Services.GetRequiredService<KnownGroup>();

    // Keeps threads that have ended. Without them, the sum would fall when the pool shrinks after a load.
    private readonly Dictionary<string, double> _threadTimes = [];

    public static async Task<int> RunAsync(string directory, string name, string voters, string[] seeds)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = name;
        options.Mesh.ListenAddress = "127.0.0.1:0";
        options.Mesh.DataDirectory = directory;
        options.Mesh.Seeds.Nodes = [.. seeds];
        options.Backends.Iggy.Host = false;
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddChirps(options).AddChirpsConsensus(consensus => consensus.Voters = voters.Split(','));
        using var host = builder.Build();
        await host.StartAsync();
        var node = new LeaseBenchNode(host);
        await ChildProcess.ServeAsync(host.Services.GetRequiredService<IMesh>().Self.Address, node.AnswerAsync);
        await host.StopAsync();
        return 0;
    }

    private async Task<string> AnswerAsync(string line)
    {
        var words = line.Split(' ');
        switch (words[0])
        {
            case "voting":
                _voter.MarkWanted();
                while (_voter.Voters.Count < 3)
                {
                    await Task.Delay(10);
                }

                return "yes";
            case "leads":
                return _voter.Status is { Role: Consensus.Raft.RaftRole.Leader } ? "yes" : "no";
            case "hold":
                var lease = await _leases.AcquireAsync(words[1]);
                lease.Lost.Register(() => _ = Task.Run(() => lease.DisposeAsync().AsTask()));
                return lease.Fence.ToString(CultureInfo.InvariantCulture);
            case "load":
                return await new LeaseLoads(_leases, host.Services.GetRequiredService<IAgreedValues>()).RunAsync(words[1], int.Parse(words[2], null), TimeSpan.Parse(words[3], null));
            case "memory" when _voter.Status is not { Failure: null }:
                return LeaseLoadBench.Failed;
            case "memory":
                return (Process.GetCurrentProcess().PeakWorkingSet64 >> 20).ToString(CultureInfo.InvariantCulture);
            case "locks":
                return await LocksAsync(int.Parse(words[1], null), TimeSpan.FromSeconds(double.Parse(words[2], CultureInfo.InvariantCulture)));
            case "processor":
                return ProcessorTime().ToString(CultureInfo.InvariantCulture);
            case "stop":
                _ = host.StopAsync();
                return "yes";
            default:
                throw new InvalidOperationException(line);
        }
    }

    /// <summary>Acquires and releases leases, several at a time.</summary>
    /// <returns>Leases per second, and percentiles of the time to acquire one, in microseconds.</returns>
    private async Task<string> LocksAsync(int atATime, TimeSpan time)
    {
        var watch = Stopwatch.StartNew();
        var runs = await Task.WhenAll(Enumerable.Range(0, atATime).Select(worker => Task.Run(async () =>
        {
            var ticks = new List<long>();
            while (watch.Elapsed < time)
            {
                var start = Stopwatch.GetTimestamp();
                await using var lease = await _leases.AcquireAsync($"lock-{worker}");
                ticks.Add(Stopwatch.GetTimestamp() - start);
            }

            return ticks;
        })));
        var all = runs.SelectMany(static run => run).ToArray();
        var latency = Latency.Of(all);
        return FormattableString.Invariant($"{all.Length / watch.Elapsed.TotalSeconds:F1} {latency.P50:F1} {latency.P99:F1}");
    }

    /// <summary>Returns the processor time of this process in milliseconds, without that of the JIT compiler, which optimizes code for minutes after the start. Linux only.</summary>
    private double ProcessorTime()
    {
        foreach (var thread in Directory.GetDirectories("/proc/self/task"))
        {
            try
            {
                if (!File.ReadAllText($"{thread}/comm").StartsWith(".NET Tiered", StringComparison.Ordinal))
                {
                    _threadTimes[thread] = long.Parse(File.ReadAllText($"{thread}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture) / 1e6;
                }
            }
            catch (IOException)
            {
                // The thread has just ended.
            }
        }

        return _threadTimes.Values.Sum();
    }
}

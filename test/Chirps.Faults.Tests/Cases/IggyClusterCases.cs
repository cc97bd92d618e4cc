using Chirps.Benchmarks.Network;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests.Architecture;

namespace Chirps.Faults.Cases;

/// <summary>Cases whose store is the imitation of a cluster of three servers of Iggy 0.10. The URL of the nodes names only the first server.</summary>
internal static class IggyClusterCases
{
    private const string Python = "/usr/bin/python3";

    /// <summary>Runs the imitation at the address of its machine instead of loopback.</summary>
    private const string Launcher = """
        import os, sys
        address, script = sys.argv[1:3]
        sys.argv = sys.argv[2:]
        sys.path.insert(0, os.path.dirname(script))
        exec(compile(open(script).read().replace('"127.0.0.1"', repr(address)), script, 'exec'))
        """;

    /// <summary>Longer than the 5 s after which the cluster replaces a server.</summary>
    private const double AwaySeconds = 8;

    /// <summary>Event 3252: a reader has concluded that a partition was emptied.</summary>
    private const int Emptied = 3252;

    private static readonly string? _xxhash = Directory.Exists("/usr/lib/python3/dist-packages/xxhash") ? null : "The package python3-xxhash is missing.";

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        new("iggy-cluster", DisturbAsync) { PrepareAsync = StartClusterAsync, Missing = NetworkLab.Missing ?? _xxhash },
    ];

    private static async Task StartClusterAsync(Deployment deployment)
    {
        var machine = deployment.Network.Add();
        var script = Path.Combine(Repository.Root, "test", "peers", "iggy", "cluster.py");
        var cluster = deployment.StartHelper("cluster", [.. machine.Launcher, Python, "-c", Launcher, machine.Address, script, $"{machine.Ports[0]}"]);
        if (!await deployment.UntilAsync(() => Lines(cluster).Any(static line => line.StartsWith("listening on", StringComparison.Ordinal)), 30))
        {
            throw new InterruptedException("the imitation of the cluster did not start");
        }

        deployment.Settings["Backends:Iggy:Url"] = $"iggy://iggy:iggy@{machine.Endpoint(0)}";
        deployment.History.StoreHost = null;
    }

    private static async Task DisturbAsync(Deployment deployment)
    {
        await CauseAsync(deployment, ("move * * 1", 2), ("leader 2", 1), ("move * * 0", 2), ("leader 0", 1));
        await CauseAsync(deployment, ("stop 0", AwaySeconds), ("resume 0", 2), ("rebalance", 3));

        // Server 1 has become the leader, and the primary of most partitions.
        await CauseAsync(deployment, ("freeze 1", AwaySeconds), ("resume 1", 1), ("rebalance", 3));

        // The checkers allow both after a failure of a store. A cluster that loses one server gives no reason for them.
        var history = deployment.History;
        if (history.Of<Sent>().FirstOrDefault(static sent => sent is { Outcome: Outcome.Refused, Flow: Flow.Channel or Flow.Inbox or Flow.Broadcast or Flow.GrainChannel }) is { } refused)
        {
            throw new InterruptedException($"{refused.Flow} {refused.Number} from {refused.Process} was rejected: {refused.Detail}");
        }

        if (history.Of<Logged>().FirstOrDefault(static entry => entry.EventId == Emptied) is { } emptied)
        {
            throw new InterruptedException($"{emptied.Process} went back: {emptied.Text}");
        }
    }

    /// <summary>Gives the imitation commands, each followed by a pause, and waits until all workloads work again.</summary>
    private static async Task CauseAsync(Deployment deployment, params (string Command, double Seconds)[] steps)
    {
        var cluster = deployment.Helper("cluster");
        using (deployment.Begin(FaultKind.Store, null))
        {
            foreach (var (command, seconds) in steps)
            {
                var before = Lines(cluster).Length;
                cluster.WriteLine(command);
                if (!await deployment.UntilAsync(() => Lines(cluster).Skip(before).Any(static line => line.StartsWith("ok", StringComparison.Ordinal)), 10))
                {
                    throw new InterruptedException($"the imitation did not execute '{command}': {Lines(cluster)[^1]}");
                }

                await deployment.WaitAsync(seconds);
            }
        }

        await deployment.ResumedAsync();
    }

    private static string[] Lines(ChildProcess cluster) => File.Exists(cluster.LogFile) ? File.ReadAllLines(cluster.LogFile) : [];
}

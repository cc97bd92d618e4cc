using Chirps.Benchmarks.Network;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>The cases that <c>docs/contributors/testing.md</c> lists.</summary>
internal static class NamedCases
{
    /// <summary>Event 2593: all nodes are connected over TCP.</summary>
    private const int OnlyTcp = 2593;
    private const double SettleSeconds = 5;

    private static readonly string? _namespaces = NetworkLab.Missing;
    private static readonly string? _socat = Programs.IsInstalled("socat") ? null : "The program socat is missing.";

    /// <summary>The events that happen to one node and leave the deployment as it was.</summary>
    public static IReadOnlyList<Happening> OnOneNode { get; } =
    [
        new("stop", Events.StopAndStartAsync),
        new("kill", Events.KillAndStartAsync),
        new("crash", static (deployment, node) => deployment.CrashAsync(node)),
        new("freeze", Events.FreezeAsync),
        new("lost-disk", Events.LoseDiskAsync),
        new("old-disk", Events.RestoreDiskAsync),
        new("full-disk", Events.FillDiskAsync, _namespaces),
        new("partition", Events.PartitionAsync, _namespaces),
        new("one-way", Events.OneWayAsync, _namespaces),
        new("bridge", Events.BridgeAsync, _namespaces),
    ];

    public static FaultCase Healthy { get; } = new("healthy", static deployment => deployment.WaitAsync(10));

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        Healthy,
        .. OnOneNode.Select(static one => new FaultCase(one.Name, deployment => OnLastThenFirstAsync(deployment, one.RunAsync)) { Missing = one.Missing }),
        new("partition-with-server", static deployment => deployment.PartitionAsync(deployment.Nodes[^1])) { PrepareAsync = Preparations.UseServerAsync, Missing = _namespaces },
        new("rolling", static deployment => deployment.RollAsync()),
        new("new-names", Events.ReplaceAllAsync) { PrepareAsync = Preparations.UseServerAsync },
        new("blue-green", Events.BlueGreenAsync) { PrepareAsync = Preparations.UseServerAsync, Nodes = 2, Setups = [Checkers.Setup.Orleans] },
        .. ReleaseCases.All,
        new("setting", static deployment => deployment.RollAsync(ChangeSettings)),
        new("scale", ScaleAsync) { Nodes = 1 },
        new("restart-all", Events.RestartAllAsync),
        new("kill-all", Events.KillAllAsync),
        new("no-udp", WithoutUdpAsync) { Missing = _namespaces },
        new("proxy", static deployment => deployment.RestartAsync(deployment.Nodes[^1])) { PrepareAsync = UseProxiesAsync, Missing = _namespaces ?? _socat },
        EmitCases.Mixed(_namespaces ?? ReleaseCases.Missing),
        .. LeaseCases.All,
        .. IggyClusterCases.All,
        .. PostgresCases.All,
        .. StoreCases.All,
        .. VoterCases.All,
        .. DiskCases.All,
        .. TemporaryDiskCases.All,
        ReplaceableCase.Case,
    ];

    /// <summary>The first node is the first seed. It founds the voters, hosts the durable server and signs certificates. The last one has no special role.</summary>
    private static async Task OnLastThenFirstAsync(Deployment deployment, Func<Deployment, Node, Task> happen)
    {
        await happen(deployment, deployment.Nodes[^1]);
        await deployment.ResumedAsync();
        await happen(deployment, deployment.Nodes[0]);
    }

    /// <summary>Changes that the manual advises, and on which nodes must agree in the end.</summary>
    private static void ChangeSettings(Node node)
    {
        node.Settings["Consensus:LeaseTime"] = "10s";
        node.Settings["Swim:SuspicionMin"] = "2s";
        node.Settings["Backends:Iggy:Partitions"] = "8";
    }

    private static async Task ScaleAsync(Deployment deployment)
    {
        var added = await deployment.ScaleUpAsync(4);
        await deployment.ResumedAsync();
        foreach (var node in added.Reverse())
        {
            await deployment.RemoveAsync(node);
        }
    }

    private static async Task WithoutUdpAsync(Deployment deployment)
    {
        deployment.History.ExpectedEvents.Add(OnlyTcp);
        await deployment.WaitAsync(SettleSeconds);
        await deployment.BlockUdpAsync(areSettled: true);
        await deployment.ResumedAsync();
        await deployment.RestartAsync(deployment.Nodes[^1]);
    }

    private static async Task UseProxiesAsync(Deployment deployment)
    {
        deployment.History.ExpectedEvents.Add(OnlyTcp);
        deployment.UseProxies();
        await deployment.UseServerAsync();
    }
}

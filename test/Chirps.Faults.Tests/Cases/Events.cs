using System.Text.Json;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>What operators, machines and networks do to nodes. Each event ends when its nodes are ready again, or its network works again.</summary>
internal static class Events
{
    /// <summary>Long enough for a node to be declared dead, and for its leases to move.</summary>
    private const double AwaySeconds = 5;

    /// <summary>Longer than the time after which connections, streams and silos are given up.</summary>
    private const double OutageSeconds = 12;

    private const int ReaderNameInUse = 3258;

    public static async Task StopAndStartAsync(this Deployment deployment, Node node)
    {
        using var fault = deployment.Begin(FaultKind.Stop, node);
        await deployment.StopAsync(node);
        await deployment.WaitAsync(AwaySeconds);
        await deployment.StartAsync(node);
    }

    /// <summary>One step of a rolling update.</summary>
    public static async Task RestartAsync(this Deployment deployment, Node node)
    {
        using var fault = deployment.Begin(FaultKind.Stop, node);
        await deployment.StopAsync(node);
        await deployment.StartAsync(node);
    }

    public static Task KillAndStartAsync(this Deployment deployment, Node node) => deployment.CrashAsync(node, AwaySeconds);

    /// <summary>Kills a node. By default it starts again before the others have noticed.</summary>
    public static async Task CrashAsync(this Deployment deployment, Node node, double awaySeconds = 0)
    {
        using var fault = deployment.Begin(FaultKind.Kill, node);
        deployment.Kill(node);
        await deployment.WaitAsync(awaySeconds);
        await deployment.StartAsync(node);
    }

    public static async Task FreezeAsync(this Deployment deployment, Node node)
    {
        using var fault = deployment.Begin(FaultKind.Freeze, node);
        node.Process!.Child.Freeze();
        await deployment.WaitAsync(OutageSeconds);
        node.Process.Child.Thaw();
    }

    public static async Task LoseDiskAsync(this Deployment deployment, Node node)
    {
        await deployment.ThreeVotersAsync();
        using var kill = deployment.Begin(FaultKind.Kill, node);
        deployment.Kill(node);
        using var loss = deployment.Begin(FaultKind.DiskLost, node);
        node.Disk.Erase();
        await deployment.StartAsync(node);
    }

    /// <summary>Waits until one disk is a minority of the voters, as the manual advises. A new group starts with one voter, and a voter with an empty disk must be added again.</summary>
    public static async Task ThreeVotersAsync(this Deployment deployment)
    {
        var deadline = Clock.Now + OutageSeconds;
        while (await CountVotersAsync(deployment.Nodes[0]) < 3)
        {
            if (Clock.Now > deadline)
            {
                throw new InterruptedException($"fewer than three voters after {OutageSeconds} s");
            }

            await deployment.WaitAsync(1);
        }
    }

    /// <summary>Takes a snapshot of the disk, lets the node continue, and then starts it from the snapshot.</summary>
    public static async Task RestoreDiskAsync(this Deployment deployment, Node node)
    {
        await deployment.ThreeVotersAsync();
        using (deployment.Begin(FaultKind.Freeze, node))
        {
            node.Process!.Child.Freeze();
            await node.Disk.BackUpAsync();
            node.Process.Child.Thaw();
        }

        await deployment.WaitAsync(AwaySeconds);
        using var kill = deployment.Begin(FaultKind.Kill, node);
        deployment.Kill(node);
        using var loss = deployment.Begin(FaultKind.DiskLost, node);
        node.Disk.Restore();
        await deployment.StartAsync(node);
    }

    /// <summary>Starts a node on a full disk. Then, as the manual says, frees space and restarts it.</summary>
    public static async Task FillDiskAsync(this Deployment deployment, Node node)
    {
        using var stop = deployment.Begin(FaultKind.Stop, node);
        await deployment.StopAsync(node);
        using var full = deployment.Begin(FaultKind.DiskFull, node);
        await node.Disk.FillAsync();
        deployment.Start(node);
        await deployment.WaitAsync(OutageSeconds);
        node.Disk.Free();
        await deployment.StopAsync(node);
        await node.Disk.UnmountAsync();
        await deployment.StartAsync(node);
    }

    public static async Task<Node[]> ScaleUpAsync(this Deployment deployment, int count, bool signs = false)
    {
        using var fault = deployment.Begin(FaultKind.Join, null);
        var added = Enumerable.Range(0, count).Select(_ => deployment.Add()).ToArray();
        added[0].Signs = signs;
        await deployment.StartAsync(added);
        return added;
    }

    public static async Task RemoveAsync(this Deployment deployment, Node node)
    {
        using var fault = deployment.Begin(FaultKind.Stop, node);
        deployment.Remove(node);
        await deployment.StopAsync(node);
    }

    /// <summary>One step of a rolling update with new names: the old node stops as soon as the new one is ready.</summary>
    public static async Task ReplaceAsync(this Deployment deployment, Node node)
    {
        await deployment.ScaleUpAsync(1, node.Signs);
        await deployment.RemoveAsync(node);
    }

    public static async Task ReplaceAllAsync(this Deployment deployment)
    {
        foreach (var node in deployment.Nodes)
        {
            await deployment.ReplaceAsync(node);
        }
    }

    /// <summary>A second Orleans cluster works beside the first one, which then stops.</summary>
    public static async Task BlueGreenAsync(this Deployment deployment)
    {
        // Both clusters have each grain meanwhile, so readers of chirps-durable repeat messages, and say so.
        deployment.History.ExpectedEvents.Add(ReaderNameInUse);
        using var fault = deployment.Begin(FaultKind.Stop, null);
        var blue = deployment.Nodes;
        var green = Array.ConvertAll(blue, _ => deployment.Add());
        Array.ForEach(green, node => node.Cluster = $"green-{green[0].Name}");
        green[0].Signs = true;
        await deployment.StartClusterAsync(green);
        await deployment.ResumedAsync();
        await deployment.WaitAsync(AwaySeconds);
        foreach (var node in blue.Reverse())
        {
            await deployment.RemoveAsync(node);
        }
    }

    public static async Task RestartAllAsync(this Deployment deployment)
    {
        using var fault = deployment.Begin(FaultKind.Stop, null);
        await deployment.StopAsync(deployment.Nodes);
        await deployment.StartAsync(deployment.Nodes);
    }

    /// <summary>A power failure of all machines, except that the operating system keeps what was written.</summary>
    public static async Task KillAllAsync(this Deployment deployment)
    {
        var faults = deployment.Nodes.Select(node => deployment.Begin(FaultKind.Kill, node)).ToList();
        Array.ForEach(deployment.Nodes, deployment.Kill);
        await deployment.StartAsync(deployment.Nodes);
        faults.ForEach(static fault => fault.Dispose());
    }

    /// <summary>Cuts a node from the other nodes. It still reaches a server outside of the mesh.</summary>
    public static Task PartitionAsync(this Deployment deployment, Node node)
        => deployment.CutAsync(node, [.. deployment.Others(node).SelectMany(other => new[] { (node, other), (other, node) })]);

    /// <summary>The node hears the others, and they do not hear it.</summary>
    public static Task OneWayAsync(this Deployment deployment, Node node) => deployment.CutAsync(node, [.. deployment.Others(node).Select(other => (node, other))]);

    /// <summary>Cuts a node from one other. The third reaches both, so neither may be declared dead.</summary>
    public static Task BridgeAsync(this Deployment deployment, Node node)
    {
        var other = deployment.Others(node).First();
        return deployment.CutAsync(null, [(node, other), (other, node)]);
    }

    /// <summary>Drops all UDP. Nodes that are still starting may be declared dead until they have connected over TCP.</summary>
    public static async Task BlockUdpAsync(this Deployment deployment, bool areSettled = false)
    {
        var faults = deployment.Nodes.Select(node => deployment.Begin(FaultKind.Network, areSettled ? null : node)).ToList();
        deployment.Network.Lab.BlockUdp();
        await deployment.WaitAsync(AwaySeconds);
        faults.ForEach(static fault => fault.Dispose());
    }

    public static async Task OutageOfUdpAsync(this Deployment deployment)
    {
        await deployment.BlockUdpAsync();
        await deployment.WaitAsync(AwaySeconds);
        deployment.Network.Lab.UnblockUdp();
    }

    /// <summary>Restarts the nodes one by one, youngest first, each after a change.</summary>
    public static async Task RollAsync(this Deployment deployment, Action<Node>? change = null)
    {
        foreach (var node in deployment.Nodes.Reverse())
        {
            change?.Invoke(node);
            await deployment.RestartAsync(node);
        }
    }

    /// <summary>Drops all packets on the given paths for a while.</summary>
    /// <param name="deployment">The deployment.</param>
    /// <param name="isolated">The node that may be declared dead.</param>
    /// <param name="paths">The paths, each in one direction.</param>
    public static async Task CutAsync(this Deployment deployment, Node? isolated, List<(Node From, Node To)> paths)
    {
        using var fault = deployment.Begin(FaultKind.Network, isolated);
        paths.ForEach(path => deployment.Network.Lab.Block(path.From.Machine.Host, path.To.Machine.Host));
        await deployment.WaitAsync(OutageSeconds);
        paths.ForEach(path => deployment.Network.Lab.Unblock(path.From.Machine.Host, path.To.Machine.Host));
    }

    private static async Task<int> CountVotersAsync(Node node)
    {
        try
        {
            return JsonElement.Parse(await Deployment.CommandAsync(node, "leases", "--json")).GetProperty("voters").GetArrayLength();
        }
        catch (InterruptedException)
        {
            return 0; // the group is still recovering from the previous event
        }
    }

    private static IEnumerable<Node> Others(this Deployment deployment, Node node) => deployment.Nodes.Where(other => other != node);
}

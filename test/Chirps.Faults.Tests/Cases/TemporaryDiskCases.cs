using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests;

namespace Chirps.Faults.Cases;

/// <summary>Cases with nodes like the pods of a Deployment: each process has a new name, a new address and an empty disk. The durable server is in the mesh.</summary>
internal static class TemporaryDiskCases
{
    private const string DiskSetting = "Mesh:Disk";
    private const string SeedsSetting = "Mesh:Seeds:Nodes";

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        new("temporary-rollout", Events.ReplaceAllAsync) { PrepareAsync = UseNoLastingDiskAsync },
        new("temporary-kill", KillTemporaryNodesAsync) { PrepareAsync = UseOneLastingDiskAsync },
    ];

    public static Task UseNoLastingDiskAsync(Deployment deployment)
    {
        deployment.Settings[DiskSetting] = "Temporary";
        deployment.History.RemovedNodesEmptyOutboxes = true;
        deployment.History.ExpectedEvents.Add(LogEvent.StoreOnTemporaryDisk);
        return Task.CompletedTask;
    }

    private static Task UseOneLastingDiskAsync(Deployment deployment)
    {
        deployment.Settings[DiskSetting] = "Temporary";
        deployment.Nodes[0].Settings[DiskSetting] = "Lasting";
        SeedEachOther(deployment.Nodes[..1]);
        SeedEachOther(deployment.Nodes[1..]);
        return Task.CompletedTask;
    }

    private static async Task KillTemporaryNodesAsync(Deployment deployment)
    {
        var killed = deployment.Nodes[1..];
        List<Fault> faults = [.. killed.Select(node => deployment.Begin(FaultKind.Kill, node)), deployment.Begin(FaultKind.Join, null)];
        Array.ForEach(killed, deployment.Kill);
        Array.ForEach(killed, deployment.Remove);
        var added = Array.ConvertAll(killed, _ => deployment.Add());
        SeedEachOther(added);
        await deployment.StartAsync(added);
        faults.ForEach(static fault => fault.Dispose());
    }

    /// <summary>As the Service of a Deployment does. Its pods know the lasting node only from their invitation, and must not found a mesh without it.</summary>
    private static void SeedEachOther(Node[] nodes)
    {
        var seeds = string.Join(',', nodes.Select(static node => node.Address));
        Array.ForEach(nodes, node => node.Settings[SeedsSetting] = seeds);
    }
}

using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;
using Chirps.Tests;

namespace Chirps.Faults.Cases;

/// <summary>Cases in which a disk forgets, fails, is damaged or is copied.</summary>
internal static class DiskCases
{
    /// <summary>Long enough for messages to collect in the store or in an outbox. The loss of a message that was already handled would not be noticed.</summary>
    private const double BacklogSeconds = 3;

    /// <summary>How long a node may take to report a fault.</summary>
    private const double ReportSeconds = 30;

    private const int CloneLeaseSeconds = 5;

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        new("power", CutPowerAsync) { PrepareAsync = UseVolumesAsync, Missing = Volume.Missing, Setups = [Setup.Mesh] },
        new("failed-sync", FailSyncsAsync) { PrepareAsync = UseVolumesAsync, Missing = Volume.Missing, Setups = [Setup.Mesh] },
        new("damaged-disk", DamageDisksAsync) { Setups = [Setup.Mesh] },
        new("clone", CloneHolderAsync) { PrepareAsync = UseLongLeasesAsync, Setups = [Setup.Mesh] },
    ];

    private static async Task UseVolumesAsync(Deployment deployment)
    {
        foreach (var node in deployment.Nodes)
        {
            await node.Disk.UseVolumeAsync();
        }
    }

    /// <summary>In this order, the store has unread messages for the last node, the second node has messages in its outbox, and only two voters have the last values.</summary>
    private static async Task CutPowerAsync(Deployment deployment)
    {
        await deployment.ThreeVotersAsync();
        var nodes = deployment.Nodes;
        var faults = new List<Fault>();
        foreach (var node in (Node[])[nodes[2], nodes[0], nodes[1]])
        {
            await deployment.WaitAsync(BacklogSeconds);
            faults.Add(deployment.Begin(FaultKind.Kill, node));
            deployment.Kill(node);
            await node.Disk.Volume.CutPowerAsync();
        }

        await deployment.StartAsync(nodes);
        faults.ForEach(static fault => fault.Dispose());
    }

    /// <summary>The last node is down, so its messages stay in the store, and every value needs the failing voter.</summary>
    private static async Task FailSyncsAsync(Deployment deployment)
    {
        await deployment.ThreeVotersAsync();
        var (host, absent) = (deployment.Nodes[0], deployment.Nodes[^1]);
        using var absence = deployment.Begin(FaultKind.Kill, absent);
        deployment.Kill(absent);
        using var failure = deployment.Begin(FaultKind.DiskFailed, host);
        await host.Disk.Volume.FailSyncsAsync();
        await ReportedAsync(deployment, failure, LogEvent.StoreWriteFailed);
        await ReportedAsync(deployment, failure, LogEvent.ReplicaFailed);
        await deployment.WaitAsync(BacklogSeconds);
        host.Disk.Volume.Repair();
        await deployment.WaitAsync(BacklogSeconds);

        // Until the power fails, the cache hides what the disk never got.
        using var kill = deployment.Begin(FaultKind.Kill, host);
        deployment.Kill(host);
        await host.Disk.Volume.CutPowerAsync();
        await deployment.StartAsync(host, absent);
    }

    private static async Task DamageDisksAsync(Deployment deployment)
    {
        var (first, last) = (deployment.Nodes[0], deployment.Nodes[^1]);
        await DamageAsync(deployment, last, $"consensus/{last.Name}/log/0*", "generation-*", "members-*", "revoked-*");
        await deployment.ResumedAsync();
        await DamageAsync(deployment, first, $"consensus/{first.Name}/group", $"iggy/{first.Name}/catalog/*.log", $"iggy/{first.Name}/catalog.json", "revoked-*");
        await deployment.ThreeVotersAsync();
    }

    private static async Task DamageAsync(Deployment deployment, Node node, params string[] patterns)
    {
        await deployment.ThreeVotersAsync();
        using var kill = deployment.Begin(FaultKind.Kill, node);
        deployment.Kill(node);
        using var damage = deployment.Begin(FaultKind.DiskDamaged, node);
        Array.ForEach(patterns, node.Disk.FlipBit);
        await deployment.StartAsync(node);
        await ReportedAsync(deployment, damage, LogEvent.VoterHealed);
    }

    /// <summary>A holder learns at its next renewal that its session has ended, so a long lease gives a second holder time to show.</summary>
    private static Task UseLongLeasesAsync(Deployment deployment)
    {
        deployment.Settings["Consensus:LeaseTime"] = $"{CloneLeaseSeconds}s";
        return deployment.UseServerAsync();
    }

    private static async Task CloneHolderAsync(Deployment deployment)
    {
        await deployment.ThreeVotersAsync();
        var holder = deployment.History.Of<Held>().Where(static held => held.Lease == "leader").MaxBy(static held => held.At)!.Node;
        var original = deployment.Nodes.Single(node => node.Name == holder);
        var clone = new Node(holder, deployment.Network.Add(), Path.Combine(deployment.Directory, "clone")) { Signs = original.Signs };
        using (deployment.Begin(FaultKind.Freeze, original))
        {
            original.Process!.Child.Freeze();
            await original.Disk.CopyToAsync(clone.Disk);
            original.Process.Child.Thaw();
        }

        using var fault = deployment.Begin(FaultKind.Clone, original);
        deployment.Start(clone);
        await ReportedAsync(deployment, fault, LogEvent.VoterSuperseded);
        await deployment.WaitAsync(CloneLeaseSeconds);
        await deployment.StopAsync(clone);
        await deployment.RestartAsync(original);
    }

    /// <summary>Waits until the node of a fault has logged an event, which also proves that the fault has reached it.</summary>
    private static async Task ReportedAsync(Deployment deployment, Fault fault, int eventId)
    {
        bool IsLogged() => deployment.History.Of<Logged>().Any(entry => entry.EventId == eventId && entry.Node == fault.Node && entry.At >= fault.From);
        if (!await deployment.UntilAsync(IsLogged, ReportSeconds))
        {
            throw new InterruptedException($"{fault.Node} did not log event {eventId} within {ReportSeconds} s");
        }
    }
}

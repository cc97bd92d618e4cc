using System.Text.Json.Nodes;
using Chirps.Benchmarks.Network;
using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>Cases that happen to the holder of a lease.</summary>
internal static class LeaseCases
{
    private const string Lease = "leader";

    public static IReadOnlyList<FaultCase> All { get; } =
    [
        new("lease-revoked", RevokeAsync) { Setups = [Setup.Mesh] },
        new("lease-holder-cut", CutHolderAsync) { Setups = [Setup.Mesh], Missing = NetworkLab.Missing, Includes = ["lease-holder-cut", "bridge", "partition", "rolling"] },
    ];

    private static async Task RevokeAsync(Deployment deployment)
    {
        deployment.Tell(Commands.StopSlowly);
        foreach (var node in deployment.Nodes)
        {
            await RevokeOnceAsync(deployment, node);
        }
    }

    /// <summary>Cuts the holder from the leader of the voters. Then gives it alone a longer lease time, and cuts it from all.</summary>
    private static async Task CutHolderAsync(Deployment deployment)
    {
        var holder = deployment.Nodes[^1];
        await deployment.RestartAsync(holder); // so that it does not lead the voters
        await MoveLeaseAsync(deployment, holder);
        await CutFromLeaderAsync(deployment, holder);

        holder.Settings["Consensus:LeaseTime"] = "8s";
        await deployment.RestartAsync(holder);
        await MoveLeaseAsync(deployment, holder);
        await deployment.PartitionAsync(holder);
    }

    private static async Task CutFromLeaderAsync(Deployment deployment, Node holder)
    {
        var name = (string?)JsonNode.Parse(await Deployment.CommandAsync(deployment.Nodes[0], "leases", "--json"))!["leader"];
        var leader = Array.Find(deployment.Nodes, node => node.Name == name && node != holder) ?? throw new InterruptedException($"the voters are led by '{name}'");
        var before = LastHolding(deployment);
        await deployment.CutAsync(null, [(holder, leader), (leader, holder)]);

        var hasWritten = deployment.History.Of<CounterWritten>().Any(write => write.Process == before.Process && write.Outcome != Outcome.Unknown && write.At > Clock.Now - Checker.SteadySeconds);
        if (LastHolding(deployment).Fence != before.Fence || !hasWritten)
        {
            throw new InterruptedException($"{holder.Name} did not keep its lease and write values while it was cut from {leader.Name} only");
        }
    }

    private static async Task MoveLeaseAsync(Deployment deployment, Node holder)
    {
        await deployment.ResumedAsync();
        for (var left = deployment.Nodes.Length; LastHolding(deployment).Process != holder.Process!.Record.Name; left--)
        {
            if (left == 0)
            {
                throw new InterruptedException($"{holder.Name} did not get '{Lease}' after all others had it");
            }

            await RevokeOnceAsync(deployment, holder);
        }
    }

    private static async Task RevokeOnceAsync(Deployment deployment, Node through)
    {
        using var fault = deployment.Begin(FaultKind.LeaseRevoked, null);
        var fence = LastHolding(deployment).Fence;
        await Deployment.CommandAsync(through, "leases", "revoke", Lease);
        if (!await deployment.UntilAsync(() => LastHolding(deployment).Fence > fence, 15))
        {
            throw new InterruptedException($"'{Lease}' has no new holder after its revocation");
        }
    }

    private static Held LastHolding(Deployment deployment) => deployment.History.Of<Held>().Where(static held => held.Lease == Lease).MaxBy(static held => held.Fence)!;
}

using System.Collections.Concurrent;
using Chirps.Grains.Cluster;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Failover;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Cluster;

/// <summary>How soon Orleans knows that a silo is dead. Uses real processes, because a killed silo of the test host reports its own death.</summary>
[Collection(TimingGroup.Name)]
public sealed class FailoverTimingTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("chirps-failover-");

    public void Dispose() => _directory.Delete(recursive: true);

    /// <summary>The manual has 1.6 s, and 10.4 s for Orleans alone.</summary>
    [Fact]
    public async Task A_killed_silo_is_dead_in_Orleans_because_the_mesh_says_so()
    {
        await using var cluster = new DemoCluster(_directory.FullName, ["--Demo:UseChirps=true"]);
        await StartAsync(cluster);
        var deaths = new ConcurrentQueue<string>();
        using var listener = CounterListener.Start(cluster.Services, "chirps.failover.deaths", (_, _, tags, _) => deaths.Enqueue($"{tags[0].Value}"));

        var loss = await cluster.KillAsync(CancellationToken.None);

        Assert.InRange(loss.Known, TimeSpan.Zero, TimeSpan.FromSeconds(4));
        await MeshFixture.Eventually("the death is counted", () => !deaths.IsEmpty);
        Assert.Equal(["refusal"], deaths);
    }

    /// <summary>Its port cannot prove the death, as that of a frozen silo, for which the manual has 6.4 s. The grains answer again when the call returns.</summary>
    [Fact]
    public async Task The_grains_of_a_killed_silo_without_a_port_move_to_others()
    {
        await using var cluster = new DemoCluster(_directory.FullName, ["--Demo:UseChirps=true", "--Demo:CloseSiloPort=true"]);
        await StartAsync(cluster);

        var loss = await cluster.KillAsync(CancellationToken.None);

        Assert.InRange(loss.Known, TimeSpan.Zero, TimeSpan.FromSeconds(9));
    }

    /// <summary>The times apply to members that have answered a probe. Until then, a new member gets 5 or 20 s.</summary>
    private static async Task StartAsync(DemoCluster cluster)
    {
        await cluster.StartAsync(CancellationToken.None);
        var (node, view) = (cluster.Services.GetRequiredService<IMeshNode>(), cluster.Services.GetRequiredService<ClusterView>());
        await MeshFixture.Eventually("the node of each silo is a member", () => view.Unknown.Length == 0 && view.Others.All(view.IsAlive));
        foreach (var other in node.Membership.Members.Where(member => member.Id != node.Membership.Self.Id))
        {
            await MeshFixture.Eventually($"{other.Id} has answered a probe", async () => await node.EvidenceAsync(other.Id) is { RoundTrip: not null });
        }
    }
}

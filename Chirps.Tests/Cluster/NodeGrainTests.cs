using Chirps.Grains;
using Chirps.Tests.Node;

namespace Chirps.Tests.Cluster;

[Collection(SharedSilos.Collection)]
public sealed class NodeGrainTests(SharedSilos shared)
{
    [Fact]
    public async Task Every_member_has_a_link_and_the_same_history_for_every_caller()
    {
        var cluster = shared.Cluster;
        IGrainFactory[] callers = [cluster.Client, .. cluster.Silos.Select(SiloCluster.Grains)];

        foreach (var member in cluster.Silos.Select(SiloCluster.IdOf).Append(new NodeId("outside")))
        {
            var grains = callers.Select(caller => caller.GetGrain<INodeGrain>(member.Value)).ToArray();
            await MeshFixture.Eventually($"{member} has a link", async () => await grains[0].Link() is not null);
            var histories = await Task.WhenAll(grains.Select(static grain => grain.History()));

            Assert.IsType<MemberJoined>(histories[0][0]);
            Assert.All(histories, history => Assert.Equal(histories[0][0], history[0]));
        }
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task Each_member_has_an_active_grain_on_another_silo_while_silos_start_and_stop()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, options: SiloCluster.WithoutDeaths);
        var first = cluster.Silos[0];
        var a = SiloCluster.IdOf(first).Value;
        await ExpectAsync(cluster, (a, first.SiloAddress), ("outside", first.SiloAddress));

        var second = await cluster.AddAsync();
        var b = SiloCluster.IdOf(second).Value;
        await ExpectAsync(cluster, (a, second.SiloAddress), (b, first.SiloAddress), ("outside", first.SiloAddress));

        await cluster.StopAsync(first);
        await ExpectAsync(cluster, (a, second.SiloAddress), (b, second.SiloAddress), ("outside", second.SiloAddress));
        Assert.Equal(MemberState.Left, (await SiloCluster.Grains(second).GetGrain<INodeGrain>(a).Info())?.State);
        await Assert.ThrowsAsync<NodeNotFoundException>(() => SiloCluster.Grains(second).GetGrain<IMeshGrain>(IMeshGrain.KeyOf(new NodeId(a))).Self());
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_grain_of_a_forgotten_member_is_deactivated()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, options: static options =>
        {
            SiloCluster.WithoutDeaths(options);
            options.Swim.TombstoneTime = TimeSpan.FromSeconds(1);
        });
        var silo = cluster.Silos[0];
        await ExpectAsync(cluster, (SiloCluster.IdOf(silo).Value, silo.SiloAddress), ("outside", silo.SiloAddress));

        await cluster.Outside.LeaveAsync();

        await ExpectAsync(cluster, (SiloCluster.IdOf(silo).Value, silo.SiloAddress));
        Assert.Null(await cluster.Client.GetGrain<INodeGrain>("outside").Info());
    }

    /// <summary>Waits until exactly these grains are active, without calling them.</summary>
    private static Task ExpectAsync(SiloCluster cluster, params (string Member, SiloAddress Silo)[] expected)
        => MeshFixture.Eventually($"the active node grains are {string.Join(", ", expected)}", async () =>
        {
            var active = await SiloCluster.Grains(cluster.Silos[^1]).GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
            return active.Where(static grain => grain.GrainType.StartsWith(typeof(NodeGrain).FullName!, StringComparison.Ordinal))
                .Select(static grain => (grain.GrainId.Key.ToString()!, grain.SiloAddress))
                .ToHashSet()
                .SetEquals(expected);
        });
}

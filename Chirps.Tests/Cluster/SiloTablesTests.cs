using Chirps.Grains;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Cluster;

/// <summary>A silo does not keep keys that were deleted.</summary>
[Trait("Group", "waits")]
public sealed class SiloTablesTests
{
    [Fact]
    public async Task Deleted_keys_are_forgotten()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, options: SiloCluster.WithoutDeaths);
        var silo = cluster.Silos[0];
        var node = SiloCluster.Node(silo);
        var heard = await cluster.SubscribeAsync<StateEvent>(ChirpsStreams.State("jobs/"));

        await node.SetStateAsync("jobs/1", new byte[1]);
        await heard.Until("the key is published", static all => all.Length > 0);
        await node.DeleteStateAsync("jobs/1");
        await heard.Until("its deletion is published", static all => all[^1].Kind == StateEventKind.Deleted);

        var publisher = silo.ServiceProvider.GetServices<IPublisher>().OfType<StatePublisher>().Single();
        Assert.DoesNotContain("jobs/1", PrivateField.Get<Dictionary<NodeId, HashSet<string>>>(publisher, "_published")[SiloCluster.IdOf(silo)]);
    }
}

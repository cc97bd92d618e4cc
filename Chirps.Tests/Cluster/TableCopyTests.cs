using Chirps.Grains.Cluster;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Chirps.Tests.Cluster;

[Trait("Group", "waits")]
public sealed class TableCopyTests
{
    [Fact]
    public async Task A_new_silo_gets_more_subscriptions_than_fit_into_one_call()
    {
        await using var cluster = await SiloCluster.StartAsync(
            silos: 1, after: static silo => silo.Configure<SiloMessagingOptions>(static options => options.MaxMessageBodySize = 2 << 20), options: SiloCluster.WithoutDeaths);
        SubscriptionEntry[] entries = [.. Enumerable.Range(0, 20_000).Select(static number => new SubscriptionEntry($"chirps-durable/durable/{number}", 1, 1, new byte[300]))];
        Array.ForEach(entries, cluster.Silos[0].ServiceProvider.GetRequiredService<SubscriptionTable>().Put);

        var added = (await cluster.StartSiloAsync()).ServiceProvider;

        await added.GetRequiredService<TableCopy>().Loaded.WaitAsync(MeshFixture.WaitTimeout);
        Assert.DoesNotContain(null, entries.Select(entry => added.GetRequiredService<SubscriptionTable>().Find(entry.Key)));
    }
}

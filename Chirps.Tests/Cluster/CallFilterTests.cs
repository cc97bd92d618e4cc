using Chirps.Grains;
using Chirps.Grains.Cluster;
using Chirps.Grains.Failover;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Cluster;

/// <summary>An application whose call filters refuse every call without a user, except those that Orleans needs.</summary>
[Trait("Group", "waits")]
public sealed class CallFilterTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Silos_share_their_observer_and_subscriptions_and_answer_probes(bool isIncoming)
    {
        await using var cluster = await SiloCluster.StartAsync(
            silos: 2,
            before: silo => _ = isIncoming ? silo.AddIncomingGrainCallFilter(AuthorizeAsync) : silo.AddOutgoingGrainCallFilter(AuthorizeAsync),
            after: static silo => silo.UseChirpsFailover(),
            options: SiloCluster.WithoutDeaths);
        var heard = await cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.Messages("orders"));

        await cluster.Outside.BroadcastAsync(new byte[1], Profile.Control, "orders");
        var probed = await cluster.Silos[0].ServiceProvider.GetRequiredService<SiloProbe>().ProbeAsync(cluster.Silos[1].SiloAddress, MeshFixture.WaitTimeout, CancellationToken.None);

        await heard.Until("the broadcast has arrived", static all => all.Length == 1);
        Assert.Equal(SiloProbeResult.Answer, probed);
        await MeshFixture.Eventually(
            "all silos know the subscription", () => cluster.Silos.All(static silo => silo.ServiceProvider.GetRequiredService<SubscriptionTable>().IsSubscribed(ChirpsStreams.Messages("orders"))));
        Assert.False(await cluster.Silos[0].ServiceProvider.GetRequiredService<NodePresenceProbe>().LacksNodeAsync(cluster.Silos[1].SiloAddress, MeshFixture.WaitTimeout));
        await Assert.ThrowsAsync<InvalidOperationException>(() => SiloCluster.Grains(cluster.Silos[0]).GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Members());
    }

    private static Task AuthorizeAsync(IGrainCallContext context)
        => context.Request.GetInterfaceType().FullName!.StartsWith("Orleans.", StringComparison.Ordinal) && context.InterfaceName != typeof(IManagementGrain).FullName
            ? context.Invoke()
            : throw new InvalidOperationException("The call has no user.");
}

using Chirps.Engine.Membership;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>Emitted messages and the streams of an Orleans cluster.</summary>
public sealed class SiloEmitTests
{
    private static readonly StreamId _orders = ChirpsStreams.Messages("orders");

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Group", "waits")]
    public async Task A_subscription_receives_each_message_of_every_sender_once(int silos)
    {
        await using var cluster = await StartAsync(silos);
        var heard = await cluster.SubscribeAsync<MeshMessage>(_orders);
        var senders = cluster.Silos.Select(SiloCluster.Node).Append(cluster.Outside).ToArray();
        await MeshFixture.Eventually("every sender knows the topic of the other silos", () => senders.All(
            sender => cluster.Silos.Select(IdOf).All(id => id == sender.Membership.Self.Id || sender.EmitsTo(id, "orders"))));

        List<EmitReceipt> receipts = [await cluster.Outside.EmitAsync(default, Profile.Control, "orders", default, FanOutReceipts.OfEmit, buffer: null, CancellationToken.None)];
        foreach (var silo in cluster.Silos)
        {
            receipts.Add(await SiloCluster.Grains(silo).GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Emit(default, MessageProfile.Control, "orders"));
            receipts.Add(await cluster.Client.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(SiloCluster.IdOf(silo))).Emit(default, MessageProfile.Control, "orders"));
        }

        // A duplicate would be ahead of these.
        foreach (var silo in cluster.Silos)
        {
            await cluster.Outside.SendAsync(IdOf(silo), default, Profile.Control, "orders");
        }

        await heard.Until("the last messages have come", all => all.Count(static one => !one.IsBroadcast) == silos);
        Assert.All(receipts, receipt => Assert.Equal((silos, true), (receipt.Accepted, receipt.IsAccepted)));
        Assert.Equal(receipts.Select(static one => one.MessageId).Order(), heard.Items.Where(static one => one.IsBroadcast).Select(static one => one.MessageId).Order());
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Silos_announce_only_the_topics_that_their_streams_need()
    {
        await using var cluster = await StartAsync(silos: 2);

        var ofAll = await cluster.SubscribeAsync<MeshMessage>(_orders);
        await cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.NodeMessages(SiloCluster.IdOf(cluster.Silos[1]), "direct"));

        await MeshFixture.Eventually("both topics are announced", () => !Recipients(cluster, "orders").Contains(false) && Recipients(cluster, "direct")[1]);
        Assert.Equal([false, true], Recipients(cluster, "direct"));
        await ofAll.Handle.UnsubscribeAsync();
        await MeshFixture.Eventually("the topic is withdrawn", () => !Recipients(cluster, "orders").Contains(true));
    }

    private static async Task<SiloCluster> StartAsync(int silos)
    {
        var cluster = await SiloCluster.StartAsync(silos, options: SiloCluster.WithoutDeaths);
        await MeshFixture.Eventually("no silo wants all topics", () => !Recipients(cluster, "other").Contains(true));
        return cluster;
    }

    private static bool[] Recipients(SiloCluster cluster, string topic) => [.. cluster.Silos.Select(silo => cluster.Outside.EmitsTo(IdOf(silo), topic))];

    private static MemberId IdOf(InProcessSiloHandle silo) => SiloCluster.IdOf(silo).ToMemberId();

    /// <summary>A new subscription waits at most 1.5 seconds for the members to learn its topic.</summary>
    [Collection(TimingGroup.Name)]
    public sealed class WithQuickAnswers
    {
        [Fact]
        public async Task Members_know_a_topic_when_its_subscription_returns()
        {
            await using var cluster = await StartAsync(silos: 2);

            await cluster.SubscribeAsync<MeshMessage>(_orders);
            Assert.Equal([true, true], Recipients(cluster, "orders"));

            await cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.NodeMessages(SiloCluster.IdOf(cluster.Silos[1]), "direct"));
            Assert.Equal([false, true], Recipients(cluster, "direct"));
        }
    }
}

using Chirps.Node;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Tests.Cluster;

/// <summary>A silo in the moment after its start.</summary>
[Collection(TimingGroup.Name)] // a silo whose handshake takes 2 s accepts all topics
public sealed class SiloStartTests
{
    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_silo_accepts_exactly_the_topics_of_its_cluster_as_soon_as_it_has_started()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1);
        var heard = await cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.Messages("orders"));

        var node = SiloCluster.Node(await cluster.StartSiloAsync());
        var wanted = await node.SendAsync(node.Membership.Self.Id, new byte[1], Profile.Control, "orders");
        var other = await node.SendAsync(node.Membership.Self.Id, new byte[1], Profile.Control, "others");

        Assert.Equal((Outcome.Delivered, FailureReason.NoSubscriber), (wanted.Outcome, other.Reason));
        await heard.Until("the message has arrived", static messages => messages.Length == 1);
    }

    [Fact]
    public async Task Other_silos_accept_messages_for_the_implicit_subscribers_of_a_new_one()
    {
        var (ledger, hasClass) = (new Ledger(), false);
        await using var cluster = await SiloCluster.StartAsync(silos: 1, after: silo => silo.Services
            .AddSingleton(ledger)
            .AddSingleton<IGrainPropertiesProvider>(static services => new ImplicitBinding<TopicListener>(services, ChirpsStreams.MessagesNamespace))
            .PostConfigure<GrainTypeOptions>(grains => grains.Classes.RemoveWhere(type => !hasClass && type == typeof(TopicListener))));
        var first = cluster.Silos[0];

        hasClass = true;
        var added = await cluster.AddAsync();
        await MeshFixture.Eventually("Orleans knows the class", () => first.ServiceProvider.GetRequiredService<IClusterManifestProvider>().Current.Silos.ContainsKey(added.SiloAddress));
        var result = await cluster.Outside.SendAsync(SiloCluster.Node(first).Membership.Self.Id, new byte[7], Profile.Control, "orders");

        Assert.Equal(Outcome.Delivered, result.Outcome);
        await ledger.Of("orders").AssertGetsAsync(7);
    }
}

public sealed class TopicListener(Ledger ledger) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<MeshMessage>().ResumeAsync((message, token) => ledger.Of(handleFactory.StreamId).OnNextAsync(message.Payload.Length, token));
}

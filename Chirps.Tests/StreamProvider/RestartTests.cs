using Chirps.Grains;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Chirps.Tests.StreamProvider;

/// <summary>What a client of each provider sees when silos restart, in the test clusters that users have.</summary>
[Trait("Group", "waits")]
public sealed class RestartTests
{
    private const string Events = "events";

    private static readonly StreamId _prices = StreamId.Create("prices", "tea");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_of_all_providers_continues_after_its_only_silo_has_restarted(bool hasPubSubStore)
    {
        var builder = NewBuilder(silos: 1);
        var store = StreamCluster.NewPubSubStore("PubSubStore");
        builder.ConfigureSilo((_, silo) => (hasPubSubStore ? store : null)?.Invoke(silo));
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var topic = await SubscribeAsync<MeshMessage>(cluster.Client, ChirpsStreams.Provider, ChirpsStreams.Messages("orders"));
        var members = await SubscribeAsync<MembershipEvent>(cluster.Client, ChirpsStreams.Provider, ChirpsStreams.Membership);
        var channel = await SubscribeAsync<DurableEntry>(cluster.Client, ChirpsStreams.DurableProvider, ChirpsStreams.Durable("orders"));
        var prices = await SubscribeAsync<int>(cluster.Client, Events, _prices);

        var silo = (await cluster.RestartSiloAsync(cluster.Silos[0]))!;
        await mesh[0].PublishAsync("orders", 1);
        await silo.ServiceProvider.GetRequiredKeyedService<IStreamProvider>(Events).GetStream<int>(_prices).OnNextAsync(1);

        // The stored events arrive. The others can be missing, and the client is told so once it is subscribed again.
        await prices.AssertGetsAsync(1);
        await MeshFixture.Eventually("the stored message arrives", () => channel.Items.Length == 1);
        await MeshFixture.Eventually("it is told", () => !topic.Errors.IsEmpty && !members.Errors.IsEmpty);
        await SendAsync(mesh[0], messages: 1);
        await cluster.StartAdditionalSiloAsync();
        await MeshFixture.Eventually("the message arrives", () => topic.Items.Length == 1);
        await MeshFixture.Eventually("the new member is reported", () => members.Items.Any(static one => one.Member.Id.Value == "node-2"));
        Assert.Equal([1, 1, 0, 0], new[] { topic.Errors.Count, members.Errors.Count, channel.Errors.Count, prices.Errors.Count });
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_client_that_has_ended_delays_the_stop_of_a_silo_only_briefly(int earlierMessages)
    {
        var builder = NewBuilder(silos: 1);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var inbox = await SubscribeAsync<MeshMessage>(cluster.Client, ChirpsStreams.Provider, ChirpsStreams.Messages("orders"));
        await SendAsync(mesh[0], earlierMessages);
        await MeshFixture.Eventually("the client has them", () => inbox.Items.Length == earlierMessages);
        await cluster.KillClientAsync();
        await SendAsync(mesh[0], messages: 5);

        // Without the limit for clients, the silo would deliver for 24 seconds.
        await cluster.StopSiloAsync(cluster.Silos[0]).WaitAsync(TimeSpan.FromSeconds(15));
    }

    [Fact]
    public async Task The_silos_of_an_in_process_cluster_form_one_mesh_and_a_killed_one_returns_as_the_same_node()
    {
        var builder = NewBuilder(silos: 3);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await mesh.JoinedAsync();
        Assert.Equal(["node-1", "node-2", "node-3"], cluster.Silos.Select(NodeOf));

        await cluster.KillSiloAsync(cluster.Silos[2]);
        await mesh.SeenAsync(0, 2, MemberState.Dead);
        await mesh.JoinedAsync();
        var returned = await cluster.StartAdditionalSiloAsync();
        var added = await cluster.StartAdditionalSiloAsync();

        await mesh.JoinedAsync();
        Assert.Equal(("node-3", "node-4", 4), (NodeOf(returned), NodeOf(added), mesh.Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_test_cluster_keeps_its_stored_messages_through_a_restart(bool restartsAll)
    {
        var builder = new TestClusterBuilder(restartsAll ? (short)2 : (short)1) { Options = { ConfigureFileLogging = false } };
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        Assert.Equal(SendOutcome.Persisted, (await mesh[0].PublishAsync("orders", 1)).Outcome);

        if (restartsAll)
        {
            await cluster.StopAllSilosAsync();
            await cluster.DeployAsync();
        }
        else
        {
            await cluster.RestartSiloAsync(cluster.Primary!);
            await cluster.InitializeClientAsync();
        }

        await mesh.JoinedAsync();
        var inbox = new Inbox<DurableEntry>();
        var orders = cluster.Client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        await orders.SubscribeAsync(inbox, DurableToken.Beginning);
        await MeshFixture.Eventually("the earlier message arrives", () => inbox.Items.Length == 1);
        Assert.Equal(cluster.Silos.Count, mesh.Count);
    }

    private static InProcessTestClusterBuilder NewBuilder(short silos)
    {
        var builder = new InProcessTestClusterBuilder(silos) { Options = { ConfigureFileLogging = false } };
        builder.ConfigureSilo(static (_, silo) => silo.AddChirpsStreams(Events));
        builder.ConfigureClient(static client => client
            .AddChirpsStreams(Events)
            .Configure<GatewayOptions>(static gateways => gateways.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1)));
        return builder;
    }

    private static async Task SendAsync(IMesh mesh, int messages)
    {
        for (var number = 0; number < messages; number++)
        {
            Assert.Equal(SendOutcome.Delivered, (await mesh.SendToAsync(mesh.Self.Id, number, MessageProfile.Control, "orders")).Outcome);
        }
    }

    private static string NodeOf(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<IMesh>().Self.Id.Value;

    private static async Task<Inbox<T>> SubscribeAsync<T>(IClusterClient client, string provider, StreamId stream)
    {
        var inbox = new Inbox<T>();
        await client.GetStreamProvider(provider).GetStream<T>(stream).SubscribeAsync(inbox);
        return inbox;
    }
}

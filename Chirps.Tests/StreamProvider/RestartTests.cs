using Chirps.Grains;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace Chirps.Tests.StreamProvider;

/// <summary>Restarts of silos, in the test clusters that users have.</summary>
[Trait("Group", "waits")]
public sealed class RestartTests
{
    private const string Events = "events";

    [Fact]
    public async Task A_client_that_watches_the_members_is_told_of_a_restart_of_its_only_silo_and_continues()
    {
        var builder = NewBuilder(silos: 1);
        using var mesh = builder.AddChirps();
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var members = await SubscribeAsync<MembershipEvent>(cluster.Client, ChirpsStreams.Provider, ChirpsStreams.Membership);

        await cluster.RestartSiloAsync(cluster.Silos[0]);

        await MeshFixture.Eventually("it is told", () => !members.Errors.IsEmpty);
        await cluster.StartAdditionalSiloAsync();
        await MeshFixture.Eventually("the new member is reported", () => members.Items.Any(static one => one.Member.Id.Value == "node-2"));
        Assert.Single(members.Errors);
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

        // A first send waits only 5 s for the store to start, which a busy machine can exceed.
        await MeshFixture.Eventually("the store runs", async () => (await mesh[0].PublishAsync("others", 0)).Outcome == SendOutcome.Persisted);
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

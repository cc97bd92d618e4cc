using System.Net;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>An Orleans cluster of three silos: which subscribers receive which messages, and how often, while silos are added and removed.</summary>
[Trait("Group", "waits")]
public sealed class SiloClusterTests
{
    private static readonly StreamId _orders = ChirpsStreams.Messages("orders");

    [Fact]
    public async Task A_broadcast_reaches_each_subscription_once()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var atClient = await cluster.SubscribeAsync<MeshMessage>(_orders);
        var atSilo = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Silos[2], _orders);

        await BroadcastAsync(cluster.Outside, 0, 30);

        await FenceAsync(cluster, atClient, atSilo);
        Assert.Equal(Enumerable.Range(0, 30), Numbers(atClient));
        Assert.Equal(Enumerable.Range(0, 30), Numbers(atSilo));
        Assert.All(atClient.Items.Where(static one => one.IsBroadcast), one => Assert.Equal(SiloCluster.View(cluster.Silos[0]).Order[0].Node, one.To));
    }

    [Fact]
    public async Task A_broadcast_of_a_silo_reaches_each_subscription_once_though_its_own_node_does_not_get_it()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var heard = await cluster.SubscribeAsync<MeshMessage>(_orders);

        foreach (var silo in cluster.Silos)
        {
            await BroadcastAsync(SiloCluster.Node(silo), 0, 10);
        }

        await FenceAsync(cluster, heard);
        Assert.All(cluster.Silos, silo => Assert.Equal(Enumerable.Range(0, 10), heard.Items.Where(one => one.IsBroadcast && one.From.Value == SelfOf(silo)).Select(Number)));
    }

    [Fact]
    public async Task A_broadcast_has_one_id_at_all_nodes_also_when_the_sender_chose_it()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var heard = await cluster.SubscribeAsync<MeshMessage>(_orders);
        var id = Guid.NewGuid();

        var result = await cluster.Outside.BroadcastAsync(Bytes(0), Profile.Control, "orders", new SendSettings(MessageId: id));

        Assert.All(result.Members, member => Assert.Equal((Outcome.Delivered, id), (member.Result.Outcome, member.Result.MessageId)));
        await FenceAsync(cluster, heard);
        Assert.Equal(id, Assert.Single(heard.Items, static one => one.IsBroadcast).MessageId);
    }

    [Fact]
    public async Task A_message_to_one_node_reaches_each_subscription_once_and_names_the_receiving_node()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var heard = await cluster.SubscribeAsync<MeshMessage>(_orders);
        var ofOne = await cluster.SubscribeAsync<MeshMessage>(ChirpsStreams.NodeMessages(new NodeId(SelfOf(cluster.Silos[1])), "orders"));

        foreach (var silo in cluster.Silos)
        {
            Assert.Equal(Outcome.Delivered, (await SendAsync(cluster.Outside, silo, 7)).Outcome);
        }

        await heard.Until("all three have come", static all => all.Length >= 3);
        await ofOne.Until("the one has come", static all => all.Length >= 1);
        Assert.Equal(cluster.Silos.Select(SelfOf).Order(), heard.Items.Select(static one => one.To.Value).Order());
        Assert.Equal(SelfOf(cluster.Silos[1]), Assert.Single(ofOne.Items).To.Value);
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task Every_node_accepts_a_topic_exactly_while_it_has_a_subscription()
    {
        await using var cluster = await SiloCluster.StartAsync();
        Assert.All(await SendToAllAsync(cluster), static result => Assert.Equal((Outcome.Rejected, FailureReason.NoSubscriber), (result.Outcome, result.Reason)));

        var one = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Silos[1], _orders);
        var other = await cluster.SubscribeAsync<MeshMessage>(_orders);
        Assert.All(await SendToAllAsync(cluster), static result => Assert.Equal(Outcome.Delivered, result.Outcome));
        await one.Handle.UnsubscribeAsync();
        Assert.All(await SendToAllAsync(cluster), static result => Assert.Equal(Outcome.Delivered, result.Outcome));
        await other.Handle.UnsubscribeAsync();

        Assert.All(await SendToAllAsync(cluster), static result => Assert.Equal((Outcome.Rejected, FailureReason.NoSubscriber), (result.Outcome, result.Reason)));
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_topic_accepted_for_an_unresponsive_silo_is_refused_once_that_silo_is_forgotten()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1);
        await MeshFixture.Eventually("the topic is taken", async () =>
        {
            // Orleans does not know it, so it is soon forgotten.
            SiloCluster.View(cluster.Silos[0]).AddUnresponsive(SiloAddress.New(new IPEndPoint(IPAddress.Loopback, 1), 1));
            return (await SendAsync(cluster.Outside, cluster.Silos[0], 1)).Outcome == Outcome.Delivered;
        });

        // Although messages keep arriving.
        await MeshFixture.Eventually("senders learn that there is no subscriber", async () => (await SendAsync(cluster.Outside, cluster.Silos[0], 2)).Reason == FailureReason.NoSubscriber);
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_handshake_that_fails_after_the_silo_has_reported_its_node_makes_no_topic_accepted()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 2);

        SiloCluster.View(cluster.Silos[0]).AddUnresponsive(cluster.Silos[1].SiloAddress);

        Assert.Equal(FailureReason.NoSubscriber, (await SendAsync(cluster.Outside, cluster.Silos[0], 1)).Reason);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task Subscriptions_survive_joining_and_leaving_silos()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var heard = await cluster.SubscribeAsync<MeshMessage>(_orders);

        var added = await cluster.AddAsync();
        Assert.Equal(Outcome.Delivered, (await SendAsync(cluster.Outside, added, 1)).Outcome);
        await heard.Until("the new silo's message has come", static all => all.Length == 1);
        await cluster.StopAsync(cluster.Silos[0]);
        await BroadcastAsync(cluster.Outside, 10, 5);

        await FenceAsync(cluster, heard);
        Assert.Equal([1, 10, 11, 12, 13, 14], Numbers(heard).Distinct());
    }

    [Fact]
    public async Task Broadcasts_reach_subscriptions_while_the_observer_dies()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var observer = cluster.Silos.Single(static silo => SiloCluster.View(silo).IsObserver);
        var rest = cluster.Silos.Where(silo => silo != observer).ToArray();
        var heard = await SiloCluster.SubscribeAsync<MeshMessage>(rest[0], _orders);
        var deaths = await SiloCluster.SubscribeAsync<MembershipEvent>(rest[0], ChirpsStreams.Membership);
        await BroadcastAsync(cluster.Outside, 0, 5);
        await heard.Until("the first have come", static all => all.Length == 5);

        // From here on, the observer's node no longer answers, but Orleans still considers its silo alive.
        await SiloCluster.Node(observer).DisposeAsync();
        await BroadcastAsync(cluster.Outside, 5, 20);

        await heard.Until("all have come", static all => all.Select(Number).Distinct().Count() == 25);
        await deaths.Until("the death is told", all => all.OfType<MemberStatusChanged>().Any(one => one.NewState == MemberState.Dead));
        var death = Assert.Single(deaths.Items.OfType<MemberStatusChanged>(), static one => one.NewState == MemberState.Dead);
        Assert.Equal(SelfOf(observer), death.Member.Id.Value);
        Assert.Contains(death.Observer.Value, rest.Select(SelfOf));
        Assert.True(death.Version >> 40 == 1, $"Version {death.Version} is of another term than the first successor's.");
    }

    [Fact]
    public async Task Membership_and_key_value_events_arrive_once_and_in_order()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var changes = await cluster.SubscribeAsync<StateEvent>(ChirpsStreams.State("jobs/"));
        var members = await cluster.SubscribeAsync<MembershipEvent>(ChirpsStreams.Membership);

        for (var number = 0; number < 10; number++)
        {
            Assert.Equal(StateOutcome.Written, await cluster.Client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey).SetState($"jobs/{number}", Bytes(number)));
        }

        var added = await cluster.AddAsync();

        await changes.Until("the last change has come", static all => all.Any(static one => one.Key == "jobs/9"));
        await members.Until("the new node is told of", all => all.OfType<MemberJoined>().Any(one => one.Member.Id.Value == SelfOf(added)));
        Assert.Equal(Enumerable.Range(0, 10).Select(static number => $"jobs/{number}"), changes.Items.Select(static one => one.Key).Order(StringComparer.Ordinal));
        Assert.Single(members.Items.OfType<MemberJoined>());
        Assert.Single(members.Items.Select(static one => one.Observer).Distinct());
    }

    [Fact]
    public async Task A_mesh_grain_is_passed_on_as_an_object_and_in_the_request_context()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 2);
        var nodes = cluster.Silos.Select(SelfOf).ToArray();
        foreach (var caller in cluster.Silos.Select(static silo => silo.ServiceProvider.GetRequiredService<IClusterClient>()).Append(cluster.Client))
        {
            var mesh = caller.GetGrain<IMeshGrain>(IMeshGrain.LocalKey);

            // Each on a silo that Orleans chooses.
            foreach (var reader in Enumerable.Range(0, 8).Select(number => caller.GetGrain<IMeshReader>($"{number}")))
            {
                Assert.Contains((await reader.Ask(mesh)).Value, nodes);
                RequestContext.Set(MeshReader.ContextKey, mesh);
                Assert.Contains((await reader.AskContext()).Value, nodes);
                RequestContext.Clear();
            }
        }
    }

    [Fact]
    [Expects(LogEvent.StreamSubscriberTooSlow)]
    public async Task A_hanging_handler_only_delays_itself()
    {
        await using var cluster = await SiloCluster.StartAsync();
        var hanging = new TaskCompletionSource();
        var stuck = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Client, _orders, _ => hanging.Task);
        var good = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Silos[1], _orders);
        var others = await Task.WhenAll(Enumerable.Range(0, 16).Select(number => SiloCluster.SubscribeAsync<MeshMessage>(cluster.Silos[1], ChirpsStreams.Messages($"other-{number}"))));

        var first = cluster.Silos[0];
        for (var sent = 0; sent < 20_000; sent += 500)
        {
            var results = await Task.WhenAll(Enumerable.Range(sent, 500).Select(number => SendAsync(cluster.Outside, first, number)));
            Assert.All(results, static result => Assert.Equal(Outcome.Delivered, result.Outcome));
            await good.Until("the good one keeps up", all => all.Length == sent + 500);
        }

        for (var number = 0; number < others.Length; number++)
        {
            Assert.Equal(Outcome.Delivered, (await cluster.Outside.SendAsync(MemberId.Parse(SelfOf(first)), Bytes(number), Profile.Control, $"other-{number}")).Outcome);
            await others[number].Until("another topic has its message", static all => all.Length == 1);
        }

        Assert.Single(stuck.Items);
        hanging.SetResult();
    }

    [Fact]
    [Expects(LogEvent.StreamSubscriberTooSlow)]
    public async Task A_subscriber_that_was_left_behind_is_told_how_many_messages_it_has_missed()
    {
        const int Messages = 10_000;
        await using var cluster = await SiloCluster.StartAsync(silos: 1);
        var (silo, hanging) = (cluster.Silos[0], new TaskCompletionSource());
        var stuck = new StreamProvider.Inbox<MeshMessage> { Handler = _ => hanging.Task };
        await cluster.Client.GetStreamProvider(ChirpsStreams.Provider).GetStream<MeshMessage>(_orders).SubscribeAsync(stuck);
        var good = await SiloCluster.SubscribeAsync<MeshMessage>(silo, _orders);
        for (var sent = 0; sent < Messages; sent += 500)
        {
            await Task.WhenAll(Enumerable.Range(sent, 500).Select(number => SendAsync(cluster.Outside, silo, number)));
            await good.Until("the good one keeps up", all => all.Length == sent + 500);
        }

        hanging.SetResult();

        await MeshFixture.Eventually("it has the last message", () => stuck.Items.LastOrDefault()?.MessageId == good.Items.Last().MessageId);
        var missed = Messages - stuck.Items.Length;
        Assert.Contains($"has missed {missed} events", Assert.Single(stuck.Errors).Message, StringComparison.Ordinal);
        Assert.Contains($"chirps_losses_total{{cause=\"subscriber_full\"}} {missed}\n", SiloCluster.Node(silo).Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    /// <summary>Sends each node a last message and waits for all of them. Earlier messages through the same node, including duplicates, have arrived by then.</summary>
    private static async Task FenceAsync(SiloCluster cluster, params SiloCluster.Heard<MeshMessage>[] subscriptions)
    {
        foreach (var silo in cluster.Silos)
        {
            Assert.Equal(Outcome.Delivered, (await SendAsync(cluster.Outside, silo, -1)).Outcome);
        }

        foreach (var heard in subscriptions)
        {
            await heard.Until("the last messages have come", all => all.Count(static one => Number(one) < 0) == cluster.Silos.Length);
        }
    }

    private static async Task BroadcastAsync(MeshNode from, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            _ = await from.BroadcastAsync(Bytes(number), Profile.Control, "orders");
        }
    }

    private static Task<SendResult[]> SendToAllAsync(SiloCluster cluster) => Task.WhenAll(cluster.Silos.Select(silo => SendAsync(cluster.Outside, silo, 0)));

    private static Task<SendResult> SendAsync(MeshNode from, InProcessSiloHandle to, int number) => from.SendAsync(MemberId.Parse(SelfOf(to)), Bytes(number), Profile.Control, "orders").AsTask();

    private static string SelfOf(InProcessSiloHandle silo) => SiloCluster.View(silo).Self.Node.Value;

    private static byte[] Bytes(int number) => Encoding.UTF8.GetBytes($"{number}");

    private static int Number(MeshMessage message) => int.Parse(message.Payload.Span, System.Globalization.CultureInfo.InvariantCulture);

    private static IEnumerable<int> Numbers(SiloCluster.Heard<MeshMessage> heard) => heard.Items.Select(Number).Where(static number => number >= 0);
}

using System.Collections.Concurrent;
using Chirps.Channels.Stores;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using static Chirps.Tests.Cluster.StoredRewindTests;

namespace Chirps.Tests.Cluster;

/// <summary>Subscriptions of <c>chirps-durable</c> without a token.</summary>
[Trait("Group", "waits")]
public sealed class TokenlessTests
{
    /// <summary>The grains, by key, whose answer to a pulling agent waits.</summary>
    private readonly ConcurrentDictionary<string, (TaskCompletionSource Asked, TaskCompletionSource Answer)> _held = new();

    /// <summary>The cursor of the last delivery to each grain.</summary>
    private readonly ConcurrentDictionary<string, DurableCursor> _cursors = new();

    [Fact]
    [Expects("Orleans")]
    public async Task Each_continues_at_its_own_position_after_a_restart()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);
        await Archivist(cluster, "new").Subscribe(null);
        await MeshFixture.Eventually("a crash would keep both positions ahead, and the implicit one for silo and service", async () => await CountLeadsAsync(cluster) == 4);

        await RestartAsync(cluster);

        await cluster.Ledger.Of("slow").AssertGetsAsync(4, 5, 6, 7);
        await cluster.Ledger.Of("quick").AssertGetsAsync(4, 5, 6, 7);
        await cluster.Ledger.Of("new").AssertGetsAsync(7);
        await MeshFixture.Eventually("they share one position again", async () => await CountLeadsAsync(cluster) == 0);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_stop_right_after_a_message_repeats_nothing_for_the_quick_one()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);

        await RestartAsync(cluster);

        await cluster.Ledger.Of("slow").AssertGetsAsync(4, 5, 6, 7);
        await cluster.Ledger.Of("quick").AssertGetsAsync(4, 5, 6, 7);
    }

    /// <summary>Their tokens name the silo that had the queue before.</summary>
    [Fact]
    [Expects("Orleans")]
    public async Task Subscribers_from_before_a_move_of_the_queue_do_not_make_a_slow_one_skip()
    {
        await using var cluster = await StartAsync(silos: 2);
        await Archivist(cluster, "n0").Subscribe(DurableToken.Behind([], "chirps.stream.n0"));
        await Archivist(cluster, "n1").Subscribe(DurableToken.Behind([], "chirps.stream.n1"));
        await FallBehindAsync(cluster);
        await MeshFixture.Eventually("both are ahead", () => cluster.Ledger.Of("n0").Items.Contains(6) && cluster.Ledger.Of("n1").Items.Contains(6));

        await RestartAsync(cluster);

        await MeshFixture.Eventually("it has the new message", () => cluster.Ledger.Of("slow").Items.Contains(7));
        Assert.Equal([4, 5, 6, 7], cluster.Ledger.Of("slow").Items.Distinct());
    }

    [Fact]
    public async Task A_message_right_after_subscribing_arrives_although_the_agent_is_busy()
    {
        await using var cluster = await StartAsync();
        var (other, late) = (_held["other"] = (new(), new()), _held["late"] = (new(), new()));

        // While it waits for the subscribers of a new channel, the agent learns of no messages.
        await CreateAsync(cluster, "other");
        await other.Asked.Task.WaitAsync(MeshFixture.WaitTimeout);
        await Archivist(cluster, "late").Subscribe(null);
        await PublishAsync(cluster, 4);
        await CreateAsync(cluster, "later");
        late.Answer.SetResult();
        await Archivist(cluster, "last").Subscribe(null);
        other.Answer.SetResult();
        await PublishAsync(cluster, 5);

        await MeshFixture.Eventually("it has the last message", () => cluster.Ledger.Of("late").Items.Contains(5));
        Assert.Equal([4, 5], cluster.Ledger.Of("late").Items);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_subscriber_that_was_too_busy_to_begin_gets_its_messages_after_a_restart()
    {
        await using var cluster = await StartAsync();
        var busy = _held["busy"] = (new(), new());
        await Archivist(cluster, "quick").Subscribe(null);
        await Archivist(cluster, "busy").Subscribe(null);
        await PublishAsync(cluster, 4);
        await cluster.Ledger.Of("quick").AssertGetsAsync(4);
        await CreateAsync(cluster, "sign-1");
        _held.Clear();
        cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<Chirps.Grains.StreamStop>().Add(busy.Answer.SetResult);

        await RestartAsync(cluster);

        await MeshFixture.Eventually("it has the new message", () => cluster.Ledger.Of("busy").Items.Contains(7));
        Assert.Equal([4, 7], cluster.Ledger.Of("busy").Items);
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("not-created-yet")]
    public async Task A_client_that_loses_its_subscription_before_the_first_message_misses_none(string channel)
    {
        await using var cluster = await StartAsync();
        var (stream, inbox) = (cluster.Stream<DurableEntry>(ChirpsStreams.Durable(channel), ChirpsStreams.DurableProvider), new Inbox<int>());
        await cluster.DropAsync(await stream.SubscribeAsync((entry, token) => inbox.OnNextAsync(entry.Payload.Span[0], token), inbox.OnErrorAsync));
        await stream.OnNextAsync(new DurableEntry(new byte[] { 4 }));
        await CreateAsync(cluster, "sign-1");

        cluster.Reconnect();

        await inbox.AssertGetsAsync(4);
        Assert.Empty(inbox.Errors);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_subscription_of_a_startup_task_does_not_get_the_backlog_of_an_older_one()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);
        cluster.Configure += static silo => silo.AddStartupTask(
            static (services, _) => services.GetRequiredService<IGrainFactory>().GetGrain<IArchivist>("new").Subscribe(null), ServiceLifecycleStage.Active);

        await RestartAsync(cluster);

        await cluster.Ledger.Of("new").AssertGetsAsync(7);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task The_position_of_an_idle_implicit_subscription_is_stored_for_a_silo_that_joins()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);
        await MeshFixture.Eventually("the quick one has a position, and the implicit one has it for silo and service", async () => await CountLeadsAsync(cluster) == 3);

        await cluster.Orleans.StartAdditionalSiloAsync();

        await MeshFixture.Eventually("the implicit one has a position for each silo", async () => await CountLeadsAsync(cluster) == 4);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_message_that_is_being_retried_becomes_no_dead_letter_when_its_queue_moves()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);

        await CommandAsync(cluster, PersistentStreamProviderCommand.StopAgents);
        cluster.Ledger.Of("slow").Handler = static _ => Task.CompletedTask;
        await CommandAsync(cluster, PersistentStreamProviderCommand.StartAgents);

        await cluster.Ledger.Of("slow").AssertGetsAsync(4, 5, 6);
        Assert.Empty(cluster.Ledger.Of("slow").Errors);
    }

    [Fact]
    public async Task A_client_that_subscribed_before_there_was_a_store_is_told_when_it_has_lost_its_subscription()
    {
        await using var cluster = new StreamCluster { Silos = 1, HasEvents = false };
        await cluster.InitializeAsync();
        var inbox = new Inbox<DurableEntry>();

        await cluster.DropAsync(await cluster.Stream<DurableEntry>(ChirpsStreams.Durable("orders"), ChirpsStreams.DurableProvider).SubscribeAsync(inbox));
        cluster.Reconnect();

        await MeshFixture.Eventually("it is told", () => inbox.Errors.Count == 1);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_grain_that_ends_before_any_silo_has_asked_for_its_position_gets_no_backlog()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);
        await CommandAsync(cluster, PersistentStreamProviderCommand.StopAgents);
        await Archivist(cluster, "new").Subscribe(null);

        await RestartAsync(cluster);

        await cluster.Ledger.Of("new").AssertGetsAsync(7);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task The_stored_start_of_a_short_subscription_is_removed()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);
        await Archivist(cluster, "short").Subscribe(null);
        await Archivist(cluster, "short").Unsubscribe();
        Assert.NotEqual(0, await CountLeadsAsync(cluster));

        cluster.Ledger.Of("slow").Handler = static _ => Task.CompletedTask;

        await MeshFixture.Eventually("all share one position", async () => await CountLeadsAsync(cluster) == 0);
    }

    /// <summary>A stopping agent closes hundreds of cursors in a loop, which no test can interrupt, while progress is still stored.</summary>
    [Fact]
    [Expects("Orleans")]
    public async Task The_slowest_misses_nothing_if_its_cursor_is_closed_long_before_the_others()
    {
        await using var cluster = await StartAsync();
        await FallBehindAsync(cluster);

        CachesOf(cluster).Single(static cache => cache.Backlogs.ContainsKey(ChirpsStreams.Durable("orders"))).Forget(_cursors["slow"]);
        foreach (var check in Enumerable.Range(3, 4))
        {
            await CreateAsync(cluster, $"sign-{check}");
        }

        await RestartAsync(cluster);

        await MeshFixture.Eventually("it has the new message", () => cluster.Ledger.Of("slow").Items.Contains(7));
        Assert.Equal([4, 5, 6, 7], cluster.Ledger.Of("slow").Items);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task An_implicit_subscriber_keeps_its_own_position_in_a_cluster_with_new_names()
    {
        await using var store = new StreamCluster { Silos = 1, ServiceId = "shop", Configure = StreamCluster.Without<DurableListener> };
        await using var cluster = new StreamCluster
        {
            Silos = 1,
            Beside = store,
            Configure = StreamCluster.NewPubSubStore("PubSubStore") + (static silo => silo.Services.AddSingleton<IGrainPropertiesProvider, ImplicitBinding<ChannelArchivist>>()),
        };
        await store.InitializeAsync();
        await CreateAsync(store, "sign-0");
        await cluster.InitializeAsync();
        await FallBehindAsync(cluster);
        await cluster.Ledger.Of("orders").AssertGetsAsync(4, 5, 6);

        cluster.Prefix = "green";
        await RestartAsync(cluster);

        await MeshFixture.Eventually("both have the new message", () => cluster.Ledger.Of("slow").Items.Contains(7) && cluster.Ledger.Of("orders").Items.Contains(7));
        Assert.Equal([4, 5, 6, 7], cluster.Ledger.Of("orders").Items);
        await MeshFixture.Eventually("the former silo counts for no lag", async () => (await store.Channels.LagAsync("orders")) is [{ Consumer: "chirps.stream.green0", Lag: 0 }]);
    }

    private static async Task CommandAsync(StreamCluster cluster, PersistentStreamProviderCommand command)
        => await ((IControllable)cluster.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<IStreamProvider>(ChirpsStreams.DurableProvider)).ExecuteCommand((int)command, null!);

    /// <summary>Creates a channel, and waits until the reading silo has seen it, and so all earlier messages.</summary>
    private static async Task CreateAsync(StreamCluster cluster, string channel)
    {
        var stream = ChirpsStreams.Durable(channel);
        var client = cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>();
        await client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(stream).OnNextAsync(new DurableEntry(new byte[1]));
        await MeshFixture.Eventually("the channel is found", () => CachesOf(cluster).Any(cache => cache.Backlogs.ContainsKey(stream)));
    }

    private static IEnumerable<DurableCache> CachesOf(StreamCluster cluster)
        => cluster.Orleans.Silos.SelectMany(static silo => ((DurableAdapter)silo.ServiceProvider.GetRequiredKeyedService<IQueueAdapterFactory>(ChirpsStreams.DurableProvider)).Caches);

    private static async Task FallBehindAsync(StreamCluster cluster)
    {
        await Archivist(cluster, "slow").Subscribe(null);
        await Archivist(cluster, "quick").Subscribe(null);
        await Task.WhenAll(cluster.Ledger.Of("slow").FailAt(5), PublishAsync(cluster, 4, 5));
        await CreateAsync(cluster, "sign-1");
        await PublishAsync(cluster, 6);
        await cluster.Ledger.Of("quick").AssertGetsAsync(4, 5, 6);
        await CreateAsync(cluster, "sign-2");
    }

    private static async Task RestartAsync(StreamCluster cluster)
    {
        await cluster.RestartAsync(repaired: cluster.Ledger.Of("slow"));
        await PublishAsync(cluster, 7);
    }

    private static Task<IReadOnlyList<ReaderRecord>> ReadersAsync(StreamCluster cluster)
        => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IggyBackendFactory>().Reading.Source.Store!.ListReadersAsync("orders", default);

    private static async Task<int> CountLeadsAsync(StreamCluster cluster) => (await ReadersAsync(cluster)).Count(static reader => DurableChannels.SubscriptionOfLead(reader.Name) is not null);

    private async Task<StreamCluster> StartAsync(short silos = 1)
    {
        var cluster = new StreamCluster
        {
            Silos = silos,
            Configure = StreamCluster.NewPubSubStore("PubSubStore") + (silo => silo.AddOutgoingGrainCallFilter(HoldAsync)),
        };
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 0, 1, 2, 3);
        await CreateAsync(cluster, "sign-0");
        await MeshFixture.Eventually("the channel is read", async () => (await ReadersAsync(cluster)).Any(static reader => reader.Name.StartsWith("chirps.stream.n", StringComparison.Ordinal)));
        return cluster;
    }

    private async Task HoldAsync(IOutgoingGrainCallContext context)
    {
        if (DurableCall.Of(context)?.Cursor is { } cursor)
        {
            _cursors[context.TargetId.Key.ToString()] = cursor;
        }

        await context.Invoke();
        if (context.MethodName == "GetSequenceToken" && _held.TryGetValue(context.TargetId.Key.ToString(), out var held))
        {
            held.Asked.TrySetResult();
            await held.Answer.Task;
        }
    }
}

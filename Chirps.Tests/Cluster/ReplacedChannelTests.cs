using System.Collections.Concurrent;
using System.Reflection;
using Chirps.Channels.Stores;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

/// <summary>Grains of <c>chirps-durable</c> whose channel begins again. Another cluster publishes, so that their silo can be stopped meanwhile.</summary>
[Trait("Group", "waits")]
public sealed class ReplacedChannelTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, (byte[] State, string Tag)> _subscriptions = new();
    private readonly StreamCluster _publisher = new() { Silos = 1, ServiceId = "shop" };
    private StreamCluster _reader = null!;

    private Inbox<int> Inbox => _reader.Ledger.Of("reader");

    private IArchivist Grain => _reader.Orleans.Client.GetGrain<IArchivist>("reader");

    private IChannelStore Store => StoreOf(_publisher)!;

    private DurableAdapter Adapter => (DurableAdapter)_reader.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<IQueueAdapterFactory>(ChirpsStreams.DurableProvider);

    private IControllable Agents => _reader.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<IControllable>(ChirpsStreams.DurableProvider);

    private DurableStreamOptions Options => _reader.Orleans.Silos[0].ServiceProvider.GetRequiredService<DurableStreamOptions>();

    private DurableCache? Cache => Adapter.CacheOf(ChirpsStreams.Durable("orders"));

    private DurableCursor[] Cursors
    {
        get
        {
            if (Cache is not { } cache)
            {
                return [];
            }

            lock (Field<Lock>(cache, "_gate"))
            {
                return [.. Field<HashSet<DurableCursor>>(cache, "_cursors")];
            }
        }
    }

    public async Task InitializeAsync()
    {
        _reader = new StreamCluster
        {
            Silos = 1,
            Beside = _publisher,
            Configure = silo => silo.Services.AddKeyedSingleton<IGrainStorage>("PubSubStore", (services, _) => new PersistentStorage(_subscriptions, services.GetRequiredService<Serializer>())),
        };
        await _publisher.InitializeAsync();
        await PublishAsync(_publisher, "other", 0, 1);
        await _reader.InitializeAsync();
        await PublishAsync(_reader, "other", 0, 1);
    }

    public async Task DisposeAsync()
    {
        await _reader.DisposeAsync();
        await _publisher.DisposeAsync();
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [Expects("Orleans")]
    public async Task A_busy_reader_gets_all_partitions_of_a_recreated_channel(bool hasToken, bool restarts)
    {
        await Grain.Subscribe(hasToken ? DurableToken.Beginning : null);
        await PublishAsync(10, 30);
        await GetsAsync(10, 30);
        await Task.WhenAll(Inbox.FailAt(40), PublishAsync(40, 1));

        await _publisher.Channels.DeleteAsync("orders");
        await PublishAsync(100, 120);
        await (restarts ? _reader.StopAsync() : Task.CompletedTask);
        Inbox.Handler = static _ => Task.CompletedTask;
        await (restarts ? _reader.InitializeAsync() : Task.CompletedTask);

        await GetsAsync(100, 120);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects("Orleans")]
    public async Task A_busy_reader_skips_nothing_if_its_silo_stops_before_it_has_checked_the_recreated_channel(bool hasSeenDeletion)
    {
        await Task.WhenAll(Grain.Subscribe(DurableToken.Beginning), StoredRewindTests.Archivist(_reader, "quick").Subscribe(null));
        await PublishToOnePartitionAsync(10, 30);
        await HasOwnProgressAsync(30);
        await Task.WhenAll(Inbox.FailAt(40), PublishToOnePartitionAsync(40, 1));

        await (hasSeenDeletion ? DeleteAsync() : EndChecksAsync());
        await AwaitCheckAsync();
        await (hasSeenDeletion ? EndChecksAsync() : DeleteAsync());
        await AwaitCheckAsync();
        await PublishToOnePartitionAsync(100, 120);
        await MeshFixture.Eventually("the other one reads it", () => _reader.Ledger.Of("quick").Items.Contains(219));
        await _reader.RestartAsync(repaired: Inbox);

        await GetsAsync(100, 120);

        Task DeleteAsync() => _publisher.Channels.DeleteAsync("orders");

        // A check that is due ends during two retries.
        async Task AwaitCheckAsync()
        {
            await Inbox.FailAt(40);
            await Inbox.FailAt(40);
        }
    }

    [Theory]
    [InlineData("recreated", true, true)]
    [InlineData("emptied", false, false)]
    [InlineData("emptied", false, true)]
    [InlineData("recreated", false, true)]
    [Expects("Orleans")]
    public async Task A_reader_skips_nothing_if_its_silo_stops_while_it_handles_the_gap_of_a_replaced_channel(string how, bool hasHadMessages, bool hasQueueMoved)
    {
        await StoredRewindTests.Archivist(_reader, "quick").Subscribe(null);
        await PublishToOnePartitionAsync(10, 30);
        await MeshFixture.Eventually("the shared position is behind them", async () => (await SharedPositionAsync()).Contains(30ul));
        await Grain.Subscribe(hasHadMessages ? DurableToken.Beginning : DurableToken.At(DateTimeOffset.UtcNow));
        await (hasHadMessages ? HasOwnProgressAsync(30) : Task.CompletedTask);
        if (hasQueueMoved)
        {
            await Agents.ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null!);
            await Agents.ExecuteCommand((int)PersistentStreamProviderCommand.StartAgents, null!);
        }

        await MeshFixture.Eventually("it reads at the end", () => Cursors.Any(static cursor => cursor.Name is null && cursor.Done?.Positions.Max() == 30));
        var handled = new TaskCompletionSource();
        Inbox.ErrorHandled = handled.Task;
        await (how == "emptied" ? Store.EmptyAsync("orders", default) : _publisher.Channels.DeleteAsync("orders"));
        await PublishToOnePartitionAsync(100, 120);
        await MeshFixture.Eventually("only the other one reads it", () => _reader.Ledger.Of("quick").Items.Contains(219) && !Inbox.Errors.IsEmpty);
        Cache!.Stop(); // as the stop of the silo does, which would wait for the handler
        handled.SetResult();
        await _reader.RestartAsync();

        await GetsAsync(100, 120);
    }

    [Theory]
    [InlineData("recreated")]
    [InlineData("emptied")]
    [Expects("Orleans")]
    public async Task A_new_subscription_whose_grain_activates_slowly_gets_all_messages_of_a_channel_that_was_replaced_meanwhile(string how)
    {
        await StoredRewindTests.Archivist(_reader, "quick").Subscribe(null);
        await PublishToOnePartitionAsync(10, 30);
        await MeshFixture.Eventually("the shared position is behind them", async () => (await SharedPositionAsync()).Contains(30ul));
        var (activation, activations) = (new TaskCompletionSource(), 0);
        Inbox.Activating = () => Interlocked.Increment(ref activations) == 1 ? Task.CompletedTask : activation.Task;
        await Grain.SubscribeAndDeactivate(null);
        await MeshFixture.Eventually("it is activated again", () => Volatile.Read(ref activations) > 1);

        await (how == "emptied" ? Store.EmptyAsync("orders", default) : _publisher.Channels.DeleteAsync("orders"));
        await PublishToOnePartitionAsync(100, 120);
        activation.SetResult();

        await MeshFixture.Eventually("it has the last message", () => Inbox.Items.Contains(219));
        Assert.Equal(Enumerable.Range(100, 120), Inbox.Items);
    }

    /// <summary>After a crash, a subscription without a record continues at the shared position.</summary>
    [Fact]
    [Expects("Orleans")]
    public async Task A_check_whose_answer_is_outdated_stores_no_shared_position_in_the_recreated_channel()
    {
        await Task.WhenAll(Grain.Subscribe(DurableToken.Beginning), StoredRewindTests.Archivist(_reader, "quick").Subscribe(null));
        await PublishToOnePartitionAsync(10, 30);
        await HasOwnProgressAsync(30);
        await Task.WhenAll(Inbox.FailAt(40), PublishToOnePartitionAsync(40, 1));
        await Inbox.FailAt(40);
        await EndChecksAsync();
        await Inbox.FailAt(40);
        await Inbox.FailAt(40);
        var outdated = await Store.ListAsync(default);

        await _publisher.Channels.DeleteAsync("orders");
        await PublishToOnePartitionAsync(100, 120);
        await MeshFixture.Eventually("the other one reads it", () => _reader.Ledger.Of("quick").Items.Contains(219));
        await Task.WhenAll(Field<List<DurableReceiver>>(Field<DurableWatch>(Adapter, "_watch"), "_receivers").Select(receiver => receiver.TakeAsync(StoreOf(_reader)!, outdated)));

        Assert.Empty(await SharedPositionAsync());
    }

    [Theory]
    [InlineData("created", "m")]
    [InlineData("recreated", "m")]
    [InlineData("emptied", "m")]
    [InlineData("created", "new")]
    [InlineData("emptied", "new")]
    [InlineData("kept", "new")]
    public async Task A_subscription_without_a_token_gets_what_was_stored_while_its_silo_was_stopped(string how, string nextName)
    {
        await Grain.Subscribe(null);
        var earlier = how == "created" ? 0 : 10;
        await PublishAsync(0, earlier);
        await GetsAsync(0, earlier);
        await _reader.StopAsync();
        _reader.Prefix = nextName;

        await (how == "recreated" ? _publisher.Channels.DeleteAsync("orders") : Task.CompletedTask);
        await (how == "emptied" ? Store.EmptyAsync("orders", default) : Task.CompletedTask);
        await PublishAsync(100, 50);
        await _reader.InitializeAsync();

        await GetsAsync(100, 50);
        Assert.Equal(earlier + 50, Inbox.Items.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_subscription_gets_the_first_messages_of_a_mesh_that_had_no_store(bool isRenamed)
    {
        await using var publisher = new StreamCluster { Silos = 1, ServiceId = "shop", HasEvents = false };
        await using var reader = new StreamCluster { Silos = 1, Beside = publisher, HasEvents = false, MayHost = false, Configure = _reader.Configure };
        await StopAsync();
        await publisher.InitializeAsync();
        await reader.InitializeAsync();
        await reader.Orleans.Client.GetGrain<IArchivist>("reader").Subscribe(isRenamed ? null : DurableToken.Beginning);
        if (isRenamed)
        {
            reader.Prefix = "new";
            await MeshFixture.Eventually("the subscription has started the store", () => StoreOf(reader) is { IsConnected: true });
            await PublishAsync(reader, "other", 0, 1);
        }

        await reader.StopAsync();

        await StoredRewindTests.PublishAsync(publisher, 1, 2);
        await reader.InitializeAsync();

        await reader.Ledger.Of("reader").AssertGetsAsync(1, 2);
    }

    [Fact]
    public async Task A_subscription_with_a_token_gets_its_first_message_although_that_was_stored_while_its_silo_was_stopped()
    {
        await StoredRewindTests.PublishAsync(_publisher, 1, 2);
        await StartNewServiceAsync();
        await Grain.Subscribe(DurableToken.At(DateTimeOffset.UtcNow));
        await _reader.StopAsync();

        await StoredRewindTests.PublishAsync(_publisher, 3);
        await _reader.InitializeAsync();
        await PublishAsync(_reader, "other", 0, 1);
        await StoredRewindTests.PublishAsync(_publisher, 4);

        await MeshFixture.Eventually("it has the new message", () => Inbox.Items.Contains(4));
        Assert.Equal([3, 4], Inbox.Items);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_subscription_does_not_take_the_backlog_of_an_earlier_one_before_their_silo_has_found_the_channel(bool hasToken)
    {
        await Grain.Subscribe(null);
        await _reader.StopAsync();
        await StoredRewindTests.PublishAsync(_publisher, 1, 2);
        _reader.Prefix = "new";
        _reader.Configure += static silo => silo.Services.PostConfigure<StreamLifecycleOptions>(
            ChirpsStreams.DurableProvider, static options => options.StartupState = StreamLifecycleOptions.RunState.AgentsStopped);
        await _reader.InitializeAsync();
        await PublishAsync(_reader, "other", 0, 1);

        await StoredRewindTests.Archivist(_reader, "late").Subscribe(hasToken ? DurableToken.Beginning : null);
        await Agents.ExecuteCommand((int)PersistentStreamProviderCommand.StartAgents, null!);
        await PublishAsync(_reader, "other", 0, 1);
        await StoredRewindTests.PublishAsync(_publisher, 3);

        await MeshFixture.Eventually("it has the new message", () => Inbox.Items.Contains(3));
        Assert.Equal([1, 2, 3], Inbox.Items);
    }

    [Fact]
    public async Task The_start_of_a_subscription_is_stored_before_the_subscription()
    {
        await StoredRewindTests.PublishAsync(_publisher, 1, 2);
        await StartNewServiceAsync();

        await Grain.Subscribe(null);

        var stored = await Store.ListProgressAsync("orders", 4, [DurableChannels.ReaderOfService("audit")], default);
        Assert.Equal([2ul], stored[0].OfType<ulong>());
    }

    /// <summary>The silos stop without waiting for the readers of the channel <c>other</c>, so the former store can have unread messages.</summary>
    [Fact]
    [Expects(LogEvent.StoreReplaced, LogEvent.UnreadInFormerStore)]
    public async Task A_subscription_without_a_token_gets_the_messages_of_a_store_that_was_replaced_while_its_silo_was_stopped()
    {
        await using var server = await ServerKit.StartAsync();
        await Grain.Subscribe(null);
        await StopAsync();

        _reader.ServerUrl = _publisher.ServerUrl = server.Url;
        await _publisher.InitializeAsync();
        await PublishAsync(100, 50);
        await _reader.InitializeAsync();

        await GetsAsync(100, 50);
        await StopAsync();
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_subscription_that_has_failed_at_the_first_message_of_a_channel_gets_it_after_a_restart()
    {
        await Grain.Subscribe(null);
        await Task.WhenAll(Inbox.FailAt(1), PublishAsync(1, 1));

        await _reader.StopAsync();
        Inbox.Handler = static _ => Task.CompletedTask;
        await _reader.InitializeAsync();

        await Inbox.AssertGetsAsync(1);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_stored_token_of_the_former_channel_leads_to_a_gap_and_to_all_new_messages()
    {
        await Grain.Subscribe(DurableToken.Beginning);
        await PublishAsync(0, 30);
        await GetsAsync(0, 30);
        await Grain.Unsubscribe();
        await _publisher.Channels.DeleteAsync("orders");
        await PublishAsync(100, 120);

        await Grain.Subscribe((DurableToken)Inbox.Tokens[^1]);

        await GetsAsync(100, 120);
        Assert.Equal(150, Inbox.Items.Length);
        Assert.Contains(Inbox.Errors, static error => error is DurableGapException);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_new_message_at_the_offset_of_the_last_one_is_no_repetition()
    {
        await Grain.Subscribe(null);
        await StoredRewindTests.PublishAsync(_publisher, 1);
        await Inbox.AssertGetsAsync(1);

        await _publisher.Channels.DeleteAsync("orders");
        await StoredRewindTests.PublishAsync(_publisher, 2, 3);

        await Inbox.AssertGetsAsync(1, 2, 3);
    }

    private static IChannelStore? StoreOf(StreamCluster cluster) => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IggyBackendFactory>().Reading.Source.Store;

    private static Task PublishAsync(StreamCluster cluster, string channel, int first, int count)
        => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable(channel))
            .OnNextBatchAsync(Enumerable.Range(first, count).Select(static number => new DurableEntry(new[] { (byte)number }, Key: $"{number}")));

    private static T Field<T>(object owner, string name) => (T)owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(owner)!;

    /// <summary>After gaps in several partitions, the shared position waits for a minute, which would hide its faults.</summary>
    private Task PublishToOnePartitionAsync(int first, int count) => StoredRewindTests.PublishAsync(_publisher, [.. Enumerable.Range(first, count)]);

    private Task HasOwnProgressAsync(long count) => MeshFixture.Eventually("its progress is stored", async () =>
    {
        var own = (await Store.ListReadersAsync("orders", default)).Select(static one => one.Name).Where(static name => DurableChannels.SubscriptionOfReader(name) is not null);
        return (await Store.ListProgressAsync("orders", 8, [.. own], default)).Any(done => done.Sum(static next => (long?)next) == count);
    });

    private async Task<ulong[]> SharedPositionAsync() => [.. (await Store.ListProgressAsync("orders", 8, [Options.SiloReader], default))[0].OfType<ulong>()];

    private Task EndChecksAsync()
    {
        typeof(DurableStreamOptions).GetProperty(nameof(DurableStreamOptions.LookInterval))!.SetValue(Options, TimeSpan.FromMinutes(5));
        return Task.CompletedTask;
    }

    private Task PublishAsync(int first, int count) => PublishAsync(_publisher, "orders", first, count);

    private Task GetsAsync(int first, int count) => MeshFixture.Eventually($"it has {count} messages from {first} on", () => !Enumerable.Range(first, count).Except(Inbox.Items).Any());

    /// <summary>Replaces the reader by one that has read no channel, and has no implicit subscription.</summary>
    private async Task StartNewServiceAsync()
    {
        await _reader.StopAsync();
        (_reader.Prefix, _reader.ServiceId) = ("new", "audit");
        _reader.Configure += StreamCluster.Without<DurableListener>;
        await _reader.InitializeAsync();
        await PublishAsync(_reader, "other", 0, 1);
    }

    private async Task StopAsync()
    {
        await _reader.StopAsync();
        await _publisher.StopAsync();
    }
}

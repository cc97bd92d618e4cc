using System.Collections.Concurrent;
using Chirps.Channels.Stores;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Backend;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Chirps.Tests.Cluster;

/// <summary>Grains that pass a token of <c>chirps-durable</c> only when they subscribe.</summary>
[Trait("Group", "waits")]
public sealed class StoredRewindTests
{
    private readonly ConcurrentDictionary<string, (byte[] State, string Tag)> _subscriptions = new();

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [Expects("Orleans")]
    public async Task A_rewind_continues_after_a_restart_and_repeats_nothing_for_others(int handled)
    {
        await using var cluster = await StartAsync();
        var inbox = cluster.Ledger.Of("rewinding");
        var failed = inbox.FailAt(handled);
        await Archivist(cluster, "early").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("early").AssertGetsAsync(0, 1, 2, 3);
        await Archivist(cluster, "rewinding").Subscribe(DurableToken.Beginning);
        await failed;

        await cluster.StopAsync();
        inbox.Handler = static _ => Task.CompletedTask;
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 4);

        await MeshFixture.Eventually("it has the new message", () => inbox.Items.Contains(4));
        Assert.Equal([0, 1, 2, 3, 4], inbox.Items);
        await cluster.Ledger.Of("early").AssertGetsAsync(0, 1, 2, 3, 4);
    }

    [Fact]
    public async Task A_rewind_begins_although_its_grain_deactivates_in_the_call_that_subscribes()
    {
        await using var cluster = await StartAsync();
        await Archivist(cluster, "early").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("early").AssertGetsAsync(0, 1, 2, 3);
        var inbox = cluster.Ledger.Of("brief");

        await Archivist(cluster, "brief").SubscribeAndDeactivate(DurableToken.At(1, cluster.Ledger.Of("early").Tokens[0].EventIndex));
        await PublishAsync(cluster, 4);

        await MeshFixture.Eventually("it has the new message", () => inbox.Items.Contains(4));
        Assert.Equal([1, 2, 3, 4], inbox.Items);
    }

    [Theory]
    [InlineData("no token", 4)]
    [InlineData("rewind", 0)]
    [InlineData("name", 0)]
    [Expects("Orleans")]
    public async Task A_subscription_keeps_its_start_if_its_grain_deactivates_at_once_and_cannot_be_activated_for_a_while(string kind, int first)
    {
        await using var cluster = await StartAsync();
        await Archivist(cluster, "early").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("early").AssertGetsAsync(0, 1, 2, 3);
        var inbox = cluster.Ledger.Of("brief");
        var activations = 0;
        inbox.Activating = () => Interlocked.Increment(ref activations) is > 1 and <= 13 ? throw new IOException("database") : Task.CompletedTask;

        await Archivist(cluster, "brief").SubscribeAndDeactivate(kind switch { "rewind" => DurableToken.Beginning, "name" => DurableToken.Resume("brief"), _ => null });
        await PublishAsync(cluster, 4);
        await MeshFixture.Eventually("it has failed for a while", () => Volatile.Read(ref activations) >= 10);
        await PublishAsync(cluster, 5);

        await MeshFixture.Eventually("it has the last message", () => inbox.Items.Contains(5));
        Assert.Equal(Enumerable.Range(first, 6 - first), inbox.Items);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_rewind_continues_after_a_restart_in_which_its_grain_cannot_be_activated_for_a_while()
    {
        await using var cluster = await StartAsync();
        var inbox = cluster.Ledger.Of("rewinding");
        await Task.WhenAll(inbox.FailAt(2), Archivist(cluster, "rewinding").Subscribe(DurableToken.Beginning));

        await cluster.StopAsync();
        inbox.Handler = static _ => Task.CompletedTask;
        var activations = 0;
        inbox.Activating = () => Interlocked.Increment(ref activations) <= 12 ? throw new IOException("database") : Task.CompletedTask;
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 4);

        await MeshFixture.Eventually("it has the new message", () => inbox.Items.Contains(4));
        Assert.Equal([0, 1, 2, 3, 4], inbox.Items);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_subscriber_without_a_token_skips_nothing_if_its_queue_is_taken_away_while_it_is_activated()
    {
        await using var cluster = await StartAsync();
        var (slow, quick) = (cluster.Ledger.Of("slow"), cluster.Ledger.Of("quick"));
        await Task.WhenAll(Archivist(cluster, "slow").Subscribe(null), Archivist(cluster, "quick").Subscribe(null));
        await Task.WhenAll(slow.FailAt(5), PublishAsync(cluster, 4, 5), quick.AssertGetsAsync(4, 5));
        await cluster.StopAsync();
        var activation = new TaskCompletionSource();
        slow.Handler = static _ => Task.CompletedTask;
        slow.Activating = () => activation.Task;
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 6);
        var silo = cluster.Orleans.Silos[0].ServiceProvider;
        var adapter = (DurableAdapter)silo.GetRequiredKeyedService<IQueueAdapterFactory>(ChirpsStreams.DurableProvider);
        await MeshFixture.Eventually("a subscriber that is ahead has begun", () => adapter.Caches.Any(static cache => cache.Lag() > 0) || quick.Items.Contains(6));

        await MoveQueueAsync(cluster, activation);

        await MeshFixture.Eventually("it has the new message", () => slow.Items.Contains(6));
        Assert.Equal([4, 5, 6], slow.Items);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_rewind_gets_what_was_published_since_it_subscribed_if_its_queue_is_taken_away_before_its_first_message()
    {
        await using var cluster = await StartAsync();
        var (brief, quick) = (cluster.Ledger.Of("brief"), cluster.Ledger.Of("quick"));
        await Archivist(cluster, "quick").Subscribe(null);
        await Task.WhenAll(PublishAsync(cluster, 4), quick.AssertGetsAsync(4));

        // The rewind continues at the shared position, which is stored at intervals.
        var options = cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<DurableStreamOptions>();
        await MeshFixture.Eventually("the shared position is stored", async ()
            => await options.Source.Required().LoadProgressAsync("orders", (uint)quick.Tokens[0].EventIndex, options.SiloReader, default) == 5);
        var (activation, activations) = (new TaskCompletionSource(), 0);
        brief.Activating = () => Interlocked.Increment(ref activations) == 1 ? Task.CompletedTask : activation.Task;
        await Archivist(cluster, "brief").SubscribeAndDeactivate(DurableToken.At(5, quick.Tokens[0].EventIndex));
        await Task.WhenAll(PublishAsync(cluster, 5), quick.AssertGetsAsync(4, 5));

        await MoveQueueAsync(cluster, activation);
        await PublishAsync(cluster, 6);

        await MeshFixture.Eventually("it has the new message", () => brief.Items.Contains(6));
        Assert.Equal([5, 6], brief.Items);
    }

    [Fact]
    public async Task A_grain_that_does_not_resume_with_its_group_takes_nothing_from_the_group()
    {
        await using var cluster = await StartAsync();
        var brief = cluster.Ledger.Of("brief");
        await Archivist(cluster, "early").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("early").AssertGetsAsync(0, 1, 2, 3);
        await Archivist(cluster, "brief").SubscribeAndDeactivate(DurableToken.Share("billing"));
        await PublishAsync(cluster, 4);
        await MeshFixture.Eventually("it has the new message", () => brief.Items.Contains(4));

        await Archivist(cluster, "member").Subscribe(DurableToken.Share("billing"));

        Assert.Equal([4], brief.Items);
        await cluster.Ledger.Of("member").AssertGetsAsync(0, 1, 2, 3, 4);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_stored_position_ends_with_its_subscription(bool isLostInRestart)
    {
        await using var cluster = await StartAsync();
        await Archivist(cluster, "short").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("short").AssertGetsAsync(0, 1, 2, 3);
        Assert.Equal(1, await CountAsync());

        if (isLostInRestart)
        {
            await cluster.StopAsync();
            _subscriptions.Clear();
            await cluster.InitializeAsync();
            await PublishAsync(cluster, 4);
        }
        else
        {
            await Archivist(cluster, "short").Unsubscribe();
        }

        await MeshFixture.Eventually("it is removed", async () => await CountAsync() == 0);

        async Task<int> CountAsync()
            => (await cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IggyBackendFactory>().Reading.Source.Store!.ListReadersAsync("orders", default))
                .Count(static reader => reader.Name.StartsWith("chirps.stream.n0/", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_subscription_survives_a_restart_in_a_storage_without_tags()
    {
        await using var cluster = await StartAsync(isMinimal: true);
        await Archivist(cluster, "lasting").Subscribe(DurableToken.Beginning);
        await cluster.Ledger.Of("lasting").AssertGetsAsync(0, 1, 2, 3);

        await cluster.RestartAsync();
        await PublishAsync(cluster, 4);

        await MeshFixture.Eventually("it has the new message", () => cluster.Ledger.Of("lasting").Items.Contains(4));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects("Orleans")]
    public async Task A_position_is_stored_again_after_its_channel_was_lost(bool wasResumed)
    {
        await using var cluster = await StartAsync();
        var inbox = cluster.Ledger.Of("lasting");
        await Archivist(cluster, "lasting").Subscribe(DurableToken.Beginning);
        await inbox.AssertGetsAsync(0, 1, 2, 3);
        await (wasResumed ? cluster.RestartAsync() : Task.CompletedTask);
        await PublishAsync(cluster, 4);
        await inbox.AssertGetsAsync(0, 1, 2, 3, 4);
        var failed = inbox.FailAt(6);

        await cluster.Channels.DeleteAsync("orders");
        await PublishAsync(cluster, 5, 6, 7);
        await failed;
        await cluster.StopAsync();
        inbox.Handler = static _ => Task.CompletedTask;
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 8);

        await MeshFixture.Eventually("it has the new message", () => inbox.Items.Contains(8));
        Assert.Equal([0, 1, 2, 3, 4, 5, 6, 7, 8], inbox.Items);
    }

    internal static Task PublishAsync(StreamCluster cluster, params int[] numbers)
        => cluster.Orleans.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>().GetStreamProvider(ChirpsStreams.DurableProvider)
            .GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextBatchAsync(numbers.Select(static number => new DurableEntry(new[] { (byte)number })));

    internal static IArchivist Archivist(StreamCluster cluster, string key) => cluster.Orleans.Client.GetGrain<IArchivist>(key);

    /// <summary>Completes an activation while the agents are stopping, and starts them again.</summary>
    private static async Task MoveQueueAsync(StreamCluster cluster, TaskCompletionSource activation)
    {
        var agents = cluster.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<IControllable>(ChirpsStreams.DurableProvider);
        var stopping = agents.ExecuteCommand((int)PersistentStreamProviderCommand.StopAgents, null!);
        await MeshFixture.Eventually("the agents are stopping", async () => await agents.ExecuteCommand((int)PersistentStreamProviderCommand.GetNumberRunningAgents, null!) is 0);
        activation.SetResult();
        await stopping;
        await agents.ExecuteCommand((int)PersistentStreamProviderCommand.StartAgents, null!);
    }

    private async Task<StreamCluster> StartAsync(bool isMinimal = false)
    {
        var cluster = new StreamCluster
        {
            Silos = 1,
            Node = static options => options.Backends.Iggy.StreamRetry.LongestPause = TimeSpan.FromMilliseconds(200),
            Configure = silo => silo.Services.AddKeyedSingleton<IGrainStorage>("PubSubStore", (services, _)
                => new PersistentStorage(_subscriptions, services.GetRequiredService<Serializer>()) { IsMinimal = isMinimal }),
        };
        await cluster.InitializeAsync();
        await PublishAsync(cluster, 0, 1, 2, 3);
        return cluster;
    }
}

public interface IArchivist : IGrainWithStringKey
{
    Task Subscribe(DurableToken? token);

    Task SubscribeAndDeactivate(DurableToken? token);

    Task Unsubscribe();
}

public sealed class Archivist(Ledger ledger) : Grain, IArchivist, IStreamSubscriptionObserver
{
    private IAsyncStream<DurableEntry> Orders => this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));

    public override Task OnActivateAsync(CancellationToken cancellationToken) => ledger.Of(this.GetPrimaryKeyString()).Activating();

    public Task Subscribe(DurableToken? token) => Orders.SubscribeAsync(HandleAsync, ledger.Of(this.GetPrimaryKeyString()).OnErrorAsync, token!);

    public async Task SubscribeAndDeactivate(DurableToken? token)
    {
        await Subscribe(token);
        DeactivateOnIdle();
    }

    public async Task Unsubscribe() => await (await Orders.GetAllSubscriptionHandles()).Single().UnsubscribeAsync();

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<DurableEntry>().ResumeAsync(HandleAsync);

    private Task HandleAsync(DurableEntry order, StreamSequenceToken? token) => ledger.Of(this.GetPrimaryKeyString()).OnNextAsync(order.Payload.Span[0], token);
}

/// <summary>With an implicit binding, it gets every channel, and passes no token.</summary>
public sealed class ChannelArchivist(Ledger ledger) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory)
        => handleFactory.Create<DurableEntry>().ResumeAsync((order, token) => ledger.Of(handleFactory.StreamId).OnNextAsync(order.Payload.Span[0], token));
}

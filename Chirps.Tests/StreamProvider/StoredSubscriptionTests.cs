using Chirps.Grains.EventStream;
using Chirps.Iggy.Durable;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers.Streams.Common;

namespace Chirps.Tests.StreamProvider;

/// <summary>Subscriptions last as long as their events, without a <c>PubSubStore</c>.</summary>
[Trait("Group", "waits")]
public sealed class StoredSubscriptionTests : IAsyncLifetime
{
    private readonly StreamId _prices = StreamId.Create("prices", "tea");
    private readonly StreamId _account = StreamId.Create(AccountReader.Namespace, Guid.NewGuid());
    private readonly StreamCluster _cluster = new() { Silos = 1 };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("same", false)]
    [InlineData(null, false)]
    [InlineData("same", true)]
    public async Task Grains_get_each_event_once_after_a_stop_of_all_silos_whether_or_not_they_subscribe_again(string? clusterId, bool addsPubSubStore)
    {
        _cluster.ClusterId = clusterId;
        await _cluster.InitializeAsync();
        string[] subscribers = ["resuming", "repeating", "forgetful"];
        await Task.WhenAll(subscribers[..2].Append("gone").Select(key => _cluster.Auditor(key).Subscribe(_prices)));
        await _cluster.Orleans.Client.GetGrain<IForgetful>("forgetful").Activate();
        await _cluster.Auditor("gone").Unsubscribe(_prices);
        await _cluster.DrainAsync();
        await _cluster.Channels.PauseGroupAsync(_cluster.Channel, "orleans");
        await _cluster.PublishAsync(_prices, 1);

        _cluster.Configure = addsPubSubStore ? StreamCluster.NewPubSubStore() : null;
        await _cluster.RestartAsync();
        await _cluster.Auditor("repeating").Subscribe(_prices);
        await _cluster.Channels.ResumeGroupAsync(_cluster.Channel, "orleans");
        await _cluster.PublishAsync(_prices, 2);

        await _cluster.DrainAsync();
        Assert.All(subscribers, key => Assert.Equal([1, 2], _cluster.Ledger.Of(key).Items));
        Assert.Empty(_cluster.Ledger.Of("gone").Items);
        Assert.Equal((1, 3), (await _cluster.Auditor("resuming").ResumeAll(_prices), (await _cluster.Channels.SubscriptionsAsync(_cluster.Channel)).ExplicitCount));
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans")]
    public async Task After_a_cold_start_events_wait_until_the_program_makes_their_grain_subscribe_again()
    {
        await _cluster.InitializeAsync();
        await _cluster.Orleans.Client.GetGrain<IPrompted>("prompted").Subscribe(_prices);
        await _cluster.DrainAsync();
        var offered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _cluster.Configure = silo => silo.AddIncomingGrainCallFilter(call =>
        {
            _ = call is { MethodName: "DeliverBatch", TargetContext.GrainInstance: Prompted } && offered.TrySetResult();
            return call.Invoke();
        });
        await _cluster.RestartAsync();
        await _cluster.PublishAsync(_prices, 1);
        await offered.Task.WaitAsync(MeshFixture.WaitTimeout);

        await _cluster.Orleans.Client.GetGrain<IPrompted>("prompted").Subscribe(_prices);
        await _cluster.PublishAsync(_prices, 2);

        await _cluster.Ledger.Of("prompted").AssertGetsAsync(1, 2);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, LogEvent.ConsumerGaveUp, "Orleans")]
    public async Task Events_for_a_grain_that_subscribes_again_too_late_become_dead_letters()
    {
        await _cluster.InitializeAsync();
        await _cluster.Orleans.Client.GetGrain<IPrompted>("prompted").Subscribe(_prices);
        await _cluster.DrainAsync();
        await _cluster.RestartAsync();
        var delivery = _cluster.Orleans.Silos[0].ServiceProvider.GetRequiredKeyedService<EventChannel>(StreamCluster.Events).Delivery;
        delivery.Explicit.RenewalTime = TimeSpan.Zero;

        await _cluster.PublishAsync(_prices, 1, 2, 3);
        await _cluster.DrainAsync();

        await _cluster.Orleans.Client.GetGrain<IPrompted>("prompted").Subscribe(_prices);
        Assert.Equal(3, await _cluster.Channels.ResendAsync($"{_cluster.Channel}.dead"));
        await _cluster.Ledger.Of("prompted").AssertGetsAsync(1, 2, 3);
    }

    [Fact]
    [Expects(LogEvent.DurableHeldUp, LogEvent.EventsOfOtherType, LogEvent.IdleConsumers, "Orleans")]
    public async Task Large_events_that_wait_for_an_absent_class_hold_up_no_other_subscriber()
    {
        _cluster.Options = static options => options.Partitions = 1;
        await RestartWithoutClassesAsync();
        var witness = await _cluster.SubscribeAsync<int>(_prices);
        StreamId[] accounts = [.. Enumerable.Range(0, 1500).Select(static _ => StreamId.Create(AccountReader.Namespace, Guid.NewGuid()))];
        object[] events = [7, new byte[32 * 1024]];

        await Parallel.ForEachAsync(accounts, async (account, _) => await _cluster.Stream<object>(account).OnNextBatchAsync(events));
        await _cluster.PublishAsync(_prices, 1);

        await witness.AssertGetsAsync(1);
        _cluster.Configure = null;
        await _cluster.Orleans.StartAdditionalSiloAsync();
        await MeshFixture.Eventually("the class has got its events", () => accounts.All(account => _cluster.Ledger.Of(account).Items is [7]));
    }

    [Fact]
    [Expects(LogEvent.DurableHeldUp, "Orleans")]
    public async Task After_a_cold_start_events_wait_for_the_silo_with_their_subscriber()
    {
        await RestartWithoutClassesAsync();
        var witness = await _cluster.SubscribeAsync<int>(_account);
        await _cluster.PublishAsync(_account, 1, 2);
        await witness.AssertGetsAsync(1, 2);

        _cluster.Configure = null;
        await _cluster.Orleans.StartAdditionalSiloAsync();

        await Task.WhenAll(_cluster.Ledger.Of(_account).AssertGetsAsync(1, 2), _cluster.Ledger.Of("ann").AssertGetsAsync(1, 2));
    }

    [Fact]
    public async Task Only_an_absent_class_can_be_retired_and_its_events_then_wait_no_longer()
    {
        await RestartWithoutClassesAsync();
        await _cluster.PublishAsync(_account, 1);
        await MeshFixture.Eventually("both are missed", async () => (await ClassesAsync()).Count(static one => one.AbsentSince is not null) == 2);
        Assert.Contains(await ClassesAsync(), static one => one is { Class: "accountreader", Patterns: ["namespace:accounts"] });

        var refusal = await Assert.ThrowsAsync<ChannelException>(() => _cluster.Channels.RetireClassAsync(_cluster.Channel, "neighbor"));
        var ended = (await _cluster.Channels.RetireClassAsync(_cluster.Channel, "accountreader"), await _cluster.Channels.RetireClassAsync(_cluster.Channel, "auditor"));

        await _cluster.DrainAsync();
        Assert.Equal((ChannelFault.Conflict, (0, 1)), (refusal.Fault, ended));
        Assert.Null(await _cluster.Channels.FindAsync($"{_cluster.Channel}.dead"));
    }

    [Fact]
    [Expects(LogEvent.ConsumerGaveUp, LogEvent.ImplicitClassGone)]
    public async Task The_events_of_an_absent_class_become_dead_letters_until_the_retention_retires_it()
    {
        _cluster.Options = static options => options.Retry = new RetryOptions { Duration = TimeSpan.FromMilliseconds(500) };
        await RestartWithoutClassesAsync();

        await _cluster.PublishAsync(_account, 1, 2, 3);
        await _cluster.DrainAsync();
        await _cluster.Channels.RetainAsync(_cluster.Channel, TimeSpan.FromSeconds(1));

        await MeshFixture.Eventually("both are retired", async () => !(await ClassesAsync()).Any(static one => one.Class is "accountreader" or "auditor"));
        Assert.Equal(6ul, (await _cluster.Channels.FindAsync($"{_cluster.Channel}.dead"))!.Messages);
    }

    [Fact]
    [Expects(LogEvent.RewindRetried)]
    public async Task A_restart_does_not_end_the_rewind_of_a_resumed_subscription()
    {
        await _cluster.InitializeAsync();
        await _cluster.PublishAsync(_prices, 1, 2);
        await _cluster.Auditor("ann").Subscribe(_prices);
        await _cluster.DrainAsync();
        var inbox = _cluster.Ledger.Of("ann");
        var failed = inbox.FailAt(2);
        await _cluster.Auditor("ann").ResumeAll(_prices, new EventSequenceToken(0));
        await _cluster.PublishAsync(_prices, 3);
        await failed;

        await _cluster.RestartAsync(repaired: inbox);

        await inbox.AssertGetsAsync(1, 2, 3);
    }

    private async Task<IReadOnlyList<SubscriberClassReport>> ClassesAsync() => (await _cluster.Channels.SubscriptionsAsync(_cluster.Channel)).Classes;

    private async Task RestartWithoutClassesAsync()
    {
        await _cluster.InitializeAsync();
        await _cluster.Auditor("ann").Subscribe(_account);
        await _cluster.DrainAsync();
        _cluster.Configure = StreamCluster.Without<AccountReader>;
        _cluster.Configure += StreamCluster.Without<Auditor>;
        await _cluster.RestartAsync();
    }
}

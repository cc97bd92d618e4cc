using Chirps.Tests.Node;
using Orleans.Streams;
using Orleans.Streams.PubSub;

namespace Chirps.Tests.StreamProvider;

public sealed class ChirpsProviderTests(StreamCluster cluster) : ProviderConformance(cluster), IClassFixture<StreamCluster>;

/// <summary>What programs expect of any persistent provider of Orleans.</summary>
public abstract partial class ProviderConformance(StreamCluster cluster)
{
    private readonly StreamId _id = StreamId.Create("plain", Guid.NewGuid());
    private readonly string _key = Guid.NewGuid().ToString();

    private IAuditor Auditor => cluster.Orleans.Client.GetGrain<IAuditor>(_key);

    [Theory]
    [InlineData(null, "no namespace", 1)]
    [InlineData("a/b c", "größe/€", 1)]
    [InlineData("long", "😀", 2000)]
    public async Task Any_stream_delivers_in_order(string? space, string key, int repetitions)
    {
        var id = StreamId.Create(space!, string.Concat(Enumerable.Repeat(key, repetitions)));
        var inbox = await cluster.SubscribeAsync<int>(id);

        await cluster.PublishAsync(id, [.. Enumerable.Range(0, 20)]);

        await inbox.AssertGetsAsync([.. Enumerable.Range(0, 20)]);
        Assert.Equal(inbox.Tokens.Distinct().Order(), inbox.Tokens);
    }

    [Fact]
    public async Task Events_keep_their_types_and_may_be_null()
    {
        IAccountEvent?[] events = [new Deposited(12.5m, Auditor), null, new Closed(("moved", double.NaN))];
        var inbox = await cluster.SubscribeAsync<IAccountEvent?>(_id);

        await cluster.Stream<IAccountEvent?>(_id).OnNextBatchAsync(events);

        await inbox.AssertGetsAsync(events);
    }

    [Fact]
    public async Task An_implicit_subscriber_may_use_another_stream_before_its_first_event()
    {
        var id = StreamId.Create(EarlyReader.Namespace, Guid.NewGuid());

        await cluster.PublishAsync(id, 1, 2);

        await cluster.Ledger.Of(id).AssertGetsAsync(1, 2);
    }

    [Fact]
    public async Task A_batch_observer_gets_a_batch_in_one_call()
    {
        var batches = new Inbox<string>();
        await cluster.Stream<int>(_id).SubscribeAsync(batch => batches.OnNextAsync(string.Join(' ', batch.Select(static one => $"{one.Token.EventIndex}={one.Item}"))));

        await cluster.Stream<int>(_id).OnNextBatchAsync([]);
        await cluster.Stream<int>(_id).OnNextBatchAsync([7, 8, 9]);

        await batches.AssertGetsAsync("0=7 1=8 2=9");
    }

    [Fact]
    public async Task Each_subscription_has_its_filter()
    {
        var (even, thirds) = (await cluster.SubscribeAsync<int>(_id, filter: "2"), await cluster.SubscribeAsync<int>(_id, filter: "3"));

        await cluster.PublishAsync(_id, 1, 2, 3, 4, 5, 6);

        await even.AssertGetsAsync(2, 4, 6);
        await thirds.AssertGetsAsync(3, 6);
    }

    [Fact]
    public async Task The_request_context_reaches_the_subscribers_of_its_event_only()
    {
        var id = StreamId.Create(AccountReader.Namespace, Guid.NewGuid());
        Inbox<int>[] inboxes = [await cluster.SubscribeAsync<int>(id), cluster.Ledger.Of(id)];

        RequestContext.Set("tenant", 42);
        await cluster.PublishAsync(id, 1);
        RequestContext.Clear();
        await cluster.PublishAsync(id, 2);

        await Task.WhenAll(inboxes.Select(static inbox => inbox.AssertGetsAsync(1, 2)));
        Assert.All(inboxes, static inbox => Assert.Equal([42, null], inbox.Tenants));
    }

    [Fact]
    public async Task Each_stream_activates_its_implicit_subscriber()
    {
        StreamId[] ids = [.. Enumerable.Range(0, 50).Select(static _ => StreamId.Create(AccountReader.Namespace, Guid.NewGuid()))];

        await Task.WhenAll(ids.Select((id, number) => cluster.PublishAsync(id, number, -number)));

        await Task.WhenAll(ids.Select((id, number) => cluster.Ledger.Of(id).AssertGetsAsync(number, -number)));
    }

    [Fact]
    public async Task A_grain_gets_its_own_events_and_keeps_its_subscription_when_it_deactivates()
    {
        await Auditor.Subscribe(_id);
        await Auditor.Publish(_id, 1);
        await cluster.Ledger.Of(_key).AssertGetsAsync(1);

        await Auditor.Deactivate();
        await cluster.PublishAsync(_id, 2);

        await cluster.Ledger.Of(_key).AssertGetsAsync(1, 2);
    }

    [Fact]
    public async Task A_grain_is_subscribed_and_unsubscribed_by_others()
    {
        Assert.True(cluster.Orleans.Client.GetStreamProvider(StreamCluster.Events).TryGetStreamSubscriptionManager(out var manager));
        var witness = await cluster.SubscribeAsync<int>(_id);
        var subscription = await manager.AddSubscription(StreamCluster.Events, _id, (GrainReference)Auditor);
        await cluster.PublishAsync(_id, 1);
        await cluster.Ledger.Of(_key).AssertGetsAsync(1);

        await manager.RemoveSubscription(StreamCluster.Events, _id, subscription.SubscriptionId);
        await cluster.PublishAsync(_id, 2, 3);

        await witness.AssertGetsAsync(1, 2, 3);
        Assert.Equal([1], cluster.Ledger.Of(_key).Items);
    }

    /// <summary>Orleans takes each of its subscriptions there for the implicit one, whatever the key, and registers nothing.</summary>
    [Fact]
    public async Task An_implicit_subscriber_gets_no_other_stream_of_its_namespace()
    {
        var id = StreamId.Create(Neighbor.Namespace, "owner");
        await cluster.Orleans.Client.GetGrain<INeighbor>("direct").Subscribe(id, usesManager: false);
        await cluster.Orleans.Client.GetGrain<INeighbor>("managed").Subscribe(id, usesManager: true);
        await Auditor.Subscribe(id);

        await cluster.PublishAsync(id, 1, 2);

        await cluster.Ledger.Of("owner").AssertGetsAsync(1, 2);
        await cluster.Ledger.Of(_key).AssertGetsAsync(1, 2);
        Assert.Empty(cluster.Ledger.Of("managed").Items);
        Assert.Empty(cluster.Ledger.Of("direct").Items);
    }

    [Fact]
    public async Task Providers_do_not_see_each_others_events()
    {
        var (first, second) = (await cluster.SubscribeAsync<int>(_id), new Inbox<int>());
        await cluster.Stream<int>(_id, StreamCluster.Others).SubscribeAsync(second);

        await cluster.PublishAsync(_id, 1);
        await cluster.Stream<int>(_id, StreamCluster.Others).OnNextAsync(2);
        await cluster.PublishAsync(_id, 3);

        await first.AssertGetsAsync(1, 3);
        await second.AssertGetsAsync(2);
    }

    [Fact]
    public async Task A_subscription_with_a_token_begins_with_its_event_and_needs_no_new_one()
    {
        var first = await cluster.SubscribeAsync<int>(_id);
        await cluster.PublishAsync(_id, 1, 2, 3);
        await first.AssertGetsAsync(1, 2, 3);

        var rewound = await cluster.SubscribeAsync<int>(_id, first.Tokens[1]);

        await rewound.AssertGetsAsync(2, 3);
        await cluster.PublishAsync(_id, 4);
        await rewound.AssertGetsAsync(2, 3, 4);
    }

    [Fact]
    public async Task An_explicit_subscription_that_is_resumed_with_a_token_rewinds_at_the_next_event()
    {
        var (first, resumed) = (await cluster.SubscribeAsync<int>(_id), new Inbox<int>());
        await cluster.PublishAsync(_id, 1, 2, 3);
        await first.AssertGetsAsync(1, 2, 3);

        await first.Handle.ResumeAsync(resumed, first.Tokens[1]);
        await cluster.PublishAsync(_id, 4);

        await resumed.AssertGetsAsync(2, 3, 4);
    }

    [Fact]
    public async Task An_implicit_subscription_continues_after_its_token()
    {
        var id = StreamId.Create(ShortLivedReader.Namespace, _key);

        await cluster.PublishAsync(id, [.. Enumerable.Range(0, 20)]);

        await cluster.Ledger.Of(id).AssertGetsAsync([.. Enumerable.Range(0, 20)]);
    }

    [Fact]
    [Expects(LogEvent.ConsumerFailed, "Orleans")]
    public async Task A_failed_event_is_repeated_for_that_subscriber_only()
    {
        var (failing, healthy, attempts) = (await cluster.SubscribeAsync<int>(_id), await cluster.SubscribeAsync<int>(_id), 0);
        failing.Handler = _ =>
        {
            attempts++;
            return attempts == 1 ? throw new IOException("The database is away.") : Task.CompletedTask;
        };

        await cluster.PublishAsync(_id, 1, 2);

        await failing.AssertGetsAsync(1, 2);
        await healthy.AssertGetsAsync(1, 2);
    }

    [Fact]
    public async Task A_slow_grain_delays_no_other_subscriber_of_its_stream()
    {
        var (gate, slow) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), cluster.Ledger.Of(_key));
        slow.Handler = _ => gate.Task.WaitAsync(MeshFixture.WaitTimeout);
        await Auditor.Subscribe(_id);
        var quick = await cluster.SubscribeAsync<int>(_id);

        await cluster.PublishAsync(_id, 1, 2, 3);
        await quick.AssertGetsAsync(1, 2, 3);
        var late = await cluster.SubscribeAsync<int>(_id, quick.Tokens[2]);
        await late.AssertGetsAsync(3);
        gate.SetResult();
        await cluster.PublishAsync(_id, 4);

        await Task.WhenAll(slow.AssertGetsAsync(1, 2, 3, 4), quick.AssertGetsAsync(1, 2, 3, 4), late.AssertGetsAsync(3, 4));
    }

    [Fact]
    public async Task A_subscriber_that_was_slow_once_does_not_wait_for_one_that_still_is()
    {
        var (slow, paused, quick) = (cluster.Ledger.Of(_key), cluster.Ledger.Of($"{_key}-paused"), await cluster.SubscribeAsync<int>(_id));
        await Auditor.Subscribe(_id);
        await cluster.Orleans.Client.GetGrain<IAuditor>($"{_key}-paused").Subscribe(_id);
        paused.Handler = _ => quick.AssertGetsAsync(1, 2, 3);
        slow.Handler = _ => paused.AssertGetsAsync(1, 2, 3);

        await cluster.PublishAsync(_id, 1, 2, 3);

        await slow.AssertGetsAsync(1, 2, 3);
    }
}

using Chirps.Tests.Node;

namespace Chirps.Tests.StreamProvider;

/// <summary>What a subscription is, with each provider and each kind of subscriber.</summary>
[Trait("Group", "waits")]
public sealed partial class SubscriptionSuite(SuiteCluster shared) : IClassFixture<SuiteCluster>
{
    /// <summary>Where the providers differ on purpose.</summary>
    private static readonly Dictionary<string, Promises> _promises = new()
    {
        [ChirpsStreams.Provider] = new(StoresEvents: false, StoresSubscriptions: false),
        [ChirpsStreams.DurableProvider] = new(StoresEvents: true, StoresSubscriptions: false),
        [StreamCluster.Events] = new(StoresEvents: true, StoresSubscriptions: true),
    };

    public static TheoryData<string, SubscriberKind> Cases
    {
        get
        {
            var cases = new TheoryData<string, SubscriberKind>();
            foreach (var (provider, kind) in All())
            {
                cases.Add(provider, kind);
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task It_gets_the_events_in_order_until_it_unsubscribes(string provider, SubscriberKind kind)
    {
        var (subscriber, witness) = await shared.SubscribeWithWitnessAsync(provider, kind);
        await subscriber.PublishAsync(1, 2, 3);
        await subscriber.Inbox.AssertGetsAsync(1, 2, 3);

        await subscriber.UnsubscribeAsync();
        await subscriber.PublishAsync(4, 5);

        await witness.AssertGetsAsync(1, 2, 3, 4, 5);
        Assert.Equal([1, 2, 3], subscriber.Inbox.Items);
        Assert.Empty(subscriber.Inbox.Errors);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_slow_one_misses_nothing_and_delays_no_other(string provider, SubscriberKind kind)
    {
        var (subscriber, witness) = await shared.SubscribeWithWitnessAsync(provider, kind);
        subscriber.Inbox.Handler = _ => witness.AssertGetsAsync(1, 2, 3);

        await subscriber.PublishAsync(1, 2, 3);

        await subscriber.Inbox.AssertGetsAsync(1, 2, 3);
        Assert.Empty(subscriber.Inbox.Errors);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_failed_event_is_repeated_and_after_its_last_attempt_it_is_reported_and_skipped(string provider, SubscriberKind kind)
    {
        var (subscriber, witness) = await shared.SubscribeWithWitnessAsync(provider, kind);
        var attempts = 0;
        subscriber.Inbox.Handler = number => number == 2 || Interlocked.Increment(ref attempts) == 1 ? throw new IOException("database") : Task.CompletedTask;
        var before = await shared.DeadLettersAsync(provider, subscriber.Stream);

        await subscriber.PublishAsync(1, 2, 3);

        await Task.WhenAll(subscriber.Inbox.AssertGetsAsync(1, 3), witness.AssertGetsAsync(1, 2, 3));
        await MeshFixture.Eventually("it is told", () => !subscriber.Inbox.Errors.IsEmpty);
        Assert.Equal(_promises[provider].StoresEvents ? 1ul : 0, await shared.DeadLettersAsync(provider, subscriber.Stream) - before);
    }

    [Fact]
    public Task A_grain_that_deactivates_misses_nothing() => Task.WhenAll(All().Where(static one => IsGrain(one.Kind)).Select(async one =>
    {
        var subscriber = await shared.SubscribeAsync(one.Provider, one.Kind);
        await subscriber.PublishAsync(1);
        await subscriber.Inbox.AssertGetsAsync(1);

        await subscriber.Grain.Deactivate();
        await subscriber.PublishAsync(2);

        await subscriber.Inbox.AssertGetsAsync(1, 2);
    }));

    [Fact]
    public async Task A_client_that_is_killed_delays_neither_other_subscribers_nor_its_successor()
    {
        await using var cluster = await SuiteCluster.StartAsync(silos: 1);
        var killed = await Task.WhenAll(_promises.Keys.Select(provider => cluster.SubscribeWithWitnessAsync(provider, SubscriberKind.Client)));

        await cluster.Orleans.KillClientAsync();
        await Task.WhenAll(killed.Select(static one => one.Subscriber.PublishAsync(1)));
        await Task.WhenAll(killed.Select(static one => one.Witness.AssertGetsAsync(1)));
        await cluster.Orleans.InitializeClientAsync();

        await Task.WhenAll(killed.Select(static async one =>
        {
            await one.Subscriber.SubscribeAsync();
            await one.Subscriber.PublishAsync(2);
            await Task.WhenAll(one.Subscriber.Inbox.AssertGetsAsync(2), one.Witness.AssertGetsAsync(1, 2));
        }));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task It_continues_after_a_restart_of_the_last_silo(short silos, bool hasPubSubStore)
    {
        await using var cluster = await SuiteCluster.StartAsync(silos, hasPubSubStore);
        var subscribers = await Task.WhenAll(All().Select(one => cluster.SubscribeAsync(one.Provider, one.Kind)));
        await Task.WhenAll(subscribers.Select(static one => one.PublishAsync(1)));
        await Task.WhenAll(subscribers.Select(static one => one.Inbox.AssertGetsAsync(1)));

        await cluster.Orleans.RestartSiloAsync(cluster.Orleans.Silos[^1]);

        await Task.WhenAll(subscribers.Select(async subscriber =>
        {
            var (promises, kind) = (_promises[subscriber.Provider], subscriber.Kind);
            var isKept = silos > 1 || hasPubSubStore || promises.StoresSubscriptions;
            if (IsGrain(kind))
            {
                Assert.Equal((subscriber.Name, isKept ? 1 : 0), (subscriber.Name, await subscriber.Grain.Count(subscriber.Provider, subscriber.Stream)));
            }

            // A hosted service has ended with its silo. A client subscribes again by itself.
            await (kind == SubscriberKind.HostedService || (IsGrain(kind) && !isKept) ? subscriber.SubscribeAsync() : Task.CompletedTask);
            var errors = kind == SubscriberKind.Client && silos == 1 && !promises.StoresEvents ? 1 : 0;
            await MeshFixture.Eventually($"{subscriber.Name} is told of its outage", () => subscriber.Inbox.Errors.Count >= errors);
            await subscriber.PublishAsync(2);

            await MeshFixture.Eventually($"{subscriber.Name} continues", () => subscriber.Inbox.Items.Contains(2));
            Assert.Equal((subscriber.Name, "1 2", errors), (subscriber.Name, string.Join(' ', subscriber.Inbox.Items), subscriber.Inbox.Errors.Count));
        }));
    }

    private static bool IsGrain(SubscriberKind kind) => kind is SubscriberKind.Grain or SubscriberKind.StatelessWorker;

    private static IEnumerable<(string Provider, SubscriberKind Kind)> All()
    {
        List<SubscriberKind> kinds = [SubscriberKind.Grain, SubscriberKind.Client, SubscriberKind.HostedService];
        AddKindsOfNewestOrleans(kinds);
        return _promises.Keys.SelectMany(provider => kinds.Select(kind => (provider, kind)));
    }

    static partial void AddKindsOfNewestOrleans(List<SubscriberKind> kinds);

    /// <param name="StoresEvents">Whether a client continues at its position after an outage, and a failed event becomes a dead letter. Otherwise both are only reported.</param>
    /// <param name="StoresSubscriptions">Whether a grain stays subscribed through a stop of all silos, even without a persistent <c>PubSubStore</c>.</param>
    private sealed record Promises(bool StoresEvents, bool StoresSubscriptions);
}

using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>Shows that the tests are right. Only on the newest Orleans, because that of 10.2 resumes at other events.</summary>
public sealed class MemoryProviderTests(MemoryCluster cluster) : ProviderConformance(cluster), IClassFixture<MemoryCluster>;

/// <summary>One silo, because memory streams lose their cache when a queue moves to a second one.</summary>
public sealed class MemoryCluster : StreamCluster
{
    public MemoryCluster() => Silos = 1;

    protected override void AddProviders(ISiloBuilder silo, string number) => silo.AddMemoryGrainStorage("PubSubStore").AddMemoryStreams(Events).AddMemoryStreams(Others);

    protected override void AddProviders(IClientBuilder client) => client.AddMemoryStreams(Events).AddMemoryStreams(Others);
}

/// <content>What the oldest supported Orleans lacks.</content>
public abstract partial class ProviderConformance
{
    [Fact]
    public async Task A_subscription_can_begin_with_the_earliest_event()
    {
        var (first, all) = (await cluster.SubscribeAsync<int>(_id), new Inbox<int>());
        await cluster.PublishAsync(_id, 1, 2);
        await first.AssertGetsAsync(1, 2);

        await cluster.Stream<int>(_id).SubscribeAsync(all, StreamSubscriptionStartPosition.EarliestAvailable);

        await all.AssertGetsAsync(1, 2);
    }
}

using System.Reflection;
using Chirps.Grains.Cluster;
using Chirps.Grains.OrleansInternals;
using Chirps.Node;
using Chirps.Tests.Cluster;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>Orleans ends a subscription whose delivery fails with <see cref="ClientNotAvailableException"/>.</summary>
[Trait("Group", "waits")]
public sealed class DeadClientTests
{
    private readonly Ledger _ledger = new();

    [Theory]
    [InlineData(ChirpsStreams.Provider)]
    [InlineData(ChirpsStreams.DurableProvider)]
    [Expects("Orleans")]
    public async Task A_subscriber_that_calls_a_dead_client_gets_the_message_again(string provider)
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, after: silo => silo.Services.AddSingleton(_ledger), options: SiloCluster.WithoutDeaths, isDurable: true);
        var hosted = cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>();
        await RelayingGrain.AttachAsync(cluster.Client.GetStreamProvider(provider), "client", _ledger, isNew: true);
        await RelayingGrain.AttachAsync(hosted.GetStreamProvider(provider), "hosted", _ledger, isNew: true);
        string[] subscribers = ["client", "hosted", "grain"];
        foreach (var name in subscribers.Append("activation"))
        {
            var attempts = 0;
            _ledger.Of(name).Handler = _ => Interlocked.Increment(ref attempts) == 1 ? DeadClient() : Task.CompletedTask;
        }

        await hosted.GetGrain<IRelayingGrain>(provider).Subscribe();
        await cluster.Outside.BroadcastAsync(new byte[] { 1 }, Profile.Control, "orders");
        await hosted.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextAsync(new DurableEntry(new byte[] { 1 }));

        await Task.WhenAll(subscribers.Select(name => _ledger.Of(name).AssertGetsAsync(1)));
    }

    [Fact]
    [Expects("Orleans")]
    public async Task The_subscription_of_a_dead_client_ends()
    {
        await using var cluster = await SiloCluster.StartAsync(
            silos: 1, after: static silo => silo.AddOutgoingGrainCallFilter(static call => call.MethodName == "DeliverBatch" ? DeadClient() : call.Invoke()), options: SiloCluster.WithoutDeaths);
        var (stream, table) = (ChirpsStreams.Messages("orders"), cluster.Silos[0].ServiceProvider.GetRequiredService<SubscriptionTable>());
        await cluster.SubscribeAsync<MeshMessage>(stream);
        await MeshFixture.Eventually("the subscription is known", () => table.IsSubscribed(stream));

        await cluster.Outside.BroadcastAsync(new byte[1], Profile.Control, "orders");

        await MeshFixture.Eventually("the subscription has ended", () => !table.IsSubscribed(stream));
    }

    [Fact]
    public async Task A_client_that_does_not_answer_delays_no_other_subscriber_of_a_channel_and_misses_nothing()
    {
        var answering = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var cluster = await SiloCluster.StartAsync(
            silos: 1,
            after: silo => silo.AddOutgoingGrainCallFilter(async call =>
            {
                await (call.TargetId.IsExternalClient() ? answering.Task.WaitAsync(2 * MeshFixture.WaitTimeout) : Task.CompletedTask);
                await call.Invoke();
            }),
            options: SiloCluster.WithoutDeaths,
            isDurable: true);
        var hosted = cluster.Silos[0].ServiceProvider.GetRequiredKeyedService<IStreamProvider>(ChirpsStreams.DurableProvider);
        await RelayingGrain.AttachAsync(cluster.Client.GetStreamProvider(hosted.Name), "client", _ledger, isNew: true);
        await RelayingGrain.AttachAsync(hosted, "hosted", _ledger, isNew: true);

        await hosted.GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextAsync(new DurableEntry(new byte[] { 1 }));

        await _ledger.Of("hosted").AssertGetsAsync(1);
        answering.SetResult();
        await _ledger.Of("client").AssertGetsAsync(1);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_silo_stops_while_a_client_does_not_answer_a_delivery()
    {
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var cluster = await SiloCluster.StartAsync(silos: 1, after: silo => silo.AddOutgoingGrainCallFilter(HangAsync), options: SiloCluster.WithoutDeaths, isDurable: true);
        var streams = cluster.Client.GetStreamProvider(ChirpsStreams.DurableProvider);
        await RelayingGrain.AttachAsync(streams, "client", _ledger, isNew: true);
        await streams.GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextAsync(new DurableEntry(new byte[] { 1 }));
        await called.Task.WaitAsync(MeshFixture.WaitTimeout);

        await cluster.Silos[0].StopSiloAsync(stopGracefully: true).WaitAsync(MeshFixture.WaitTimeout / 2);

        await cluster.StartSiloAsync();
        await RelayingGrain.AttachAsync(cluster.Silos[^1].ServiceProvider.GetRequiredKeyedService<IStreamProvider>(streams.Name), "client", _ledger, isNew: true);
        await _ledger.Of("client").AssertGetsAsync(1);

        Task HangAsync(IOutgoingGrainCallContext call)
        {
            if (!call.TargetId.IsExternalClient() || call.MethodName == "GetSequenceToken")
            {
                return call.Invoke();
            }

            called.TrySetResult();
            return new TaskCompletionSource().Task.WaitAsync(2 * MeshFixture.WaitTimeout);
        }
    }

    [Fact]
    [Expects("Orleans", "Polly")]
    public async Task A_client_that_only_listens_connects_again_after_it_has_lost_its_last_gateway()
    {
        await using var server = await ServerKit.StartAsync();
        await using var cluster = new StreamCluster { Silos = 1, ServerUrl = server.Url };
        await cluster.InitializeAsync();
        var (prices, first) = (StreamId.Create("prices", "tea"), cluster.Orleans.Silos[0]);
        var client = await cluster.SubscribeAsync<int>(prices);
        await cluster.DrainAsync();
        var second = await cluster.Orleans.StartAdditionalSiloAsync();

        await cluster.Orleans.StopSiloAsync(first);
        await second.ServiceProvider.GetRequiredKeyedService<IStreamProvider>(StreamCluster.Events).GetStream<int>(prices).OnNextAsync(1);

        await client.AssertGetsAsync(1);
    }

    private static Task DeadClient()
        => Task.FromException((Exception)Activator.CreateInstance(typeof(ClientNotAvailableException), BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic, null, ["gone"], null)!);
}

public interface IRelayingGrain : IGrainWithStringKey
{
    Task Subscribe();
}

/// <summary>Subscribes with the provider that its key names, and deactivates.</summary>
public sealed class RelayingGrain(Ledger ledger) : Grain, IRelayingGrain
{
    private IStreamProvider Provider => this.GetStreamProvider(this.GetPrimaryKeyString());

    public static Task AttachAsync(IStreamProvider provider, string name, Ledger ledger, bool isNew)
    {
        return provider.Name == ChirpsStreams.Provider
            ? ToAsync<MeshMessage>(ChirpsStreams.Messages("orders"), null)
            : ToAsync<DurableEntry>(ChirpsStreams.Durable("orders"), DurableToken.Resume(name));

        async Task ToAsync<T>(StreamId id, StreamSequenceToken? token)
        {
            var stream = provider.GetStream<T>(id);
            Func<T, StreamSequenceToken?, Task> handler = (_, _) => ledger.Of(name).OnNextAsync(1);
            if (isNew)
            {
                await stream.SubscribeAsync(handler, token!);
                return;
            }

            foreach (var handle in await stream.GetAllSubscriptionHandles())
            {
                await ledger.Of("activation").OnNextAsync(1);
                await handle.ResumeAsync(handler, token);
            }
        }
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken) => AttachAsync(Provider, "grain", ledger, isNew: false);

    public async Task Subscribe()
    {
        await AttachAsync(Provider, "grain", ledger, isNew: true);
        DeactivateOnIdle();
    }
}

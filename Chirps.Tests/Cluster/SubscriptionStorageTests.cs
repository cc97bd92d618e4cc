using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams.Core;

namespace Chirps.Tests.Cluster;

/// <summary>Subscriptions are stored in the user's storage, if there is one.</summary>
[Trait("Group", "waits")]
public sealed class SubscriptionStorageTests
{
    private readonly ConcurrentDictionary<string, (byte[] State, string Tag)> _records = new();
    private readonly string _topic = $"orders-{Guid.NewGuid()}";

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task The_first_message_of_a_topic_waits_for_the_stored_subscriptions()
    {
        await using var cluster = await StartAsync(registeredBefore: true);
        var node = SiloCluster.Node(cluster.Silos[0]);
        await MeshFixture.Eventually("the new silo reads subscriptions in time", async () => (await SendAsync(cluster, $"{Guid.NewGuid()}")).Outcome == Outcome.Rejected);

        var first = await Task.WhenAll(Enumerable.Range(0, 10).Select(number => SendAsync(cluster, $"{_topic}-{number}")));
        var toSelf = await node.SendAsync(node.Membership.Self.Id, "x"u8.ToArray(), Profile.Control, _topic);

        Assert.All(first.Append(toSelf).Append(await SendAsync(cluster)), static result => Assert.Equal((Outcome.Rejected, FailureReason.NoSubscriber), (result.Outcome, result.Reason)));
        Assert.DoesNotContain(_records.Keys, key => key.Contains(_topic, StringComparison.Ordinal));
    }

    /// <summary>On a busy machine, the answer of Orleans can arrive before the thread that has asked continues.</summary>
    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_topic_without_subscriptions_is_refused_also_if_that_is_known_at_once()
    {
        await using var cluster = await SiloCluster.StartAsync(1, before: AddStorage, after: static silo => silo.Services.AddSingleton<IStreamSubscriptionManagerAdmin, NoSubscriptions>());

        SendResult[] results = [await SendAsync(cluster), await SendAsync(cluster)];

        Assert.All(results, static result => Assert.Equal((Outcome.Rejected, FailureReason.NoSubscriber), (result.Outcome, result.Reason)));
    }

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task A_storage_that_does_not_answer_leaves_the_result_unknown()
    {
        var ready = new TaskCompletionSource();
        await using var cluster = await SiloCluster.StartAsync(1, silo => AddStorage(silo, reading: id => IsOurs(id) ? ready.Task : Task.CompletedTask));

        Assert.Equal(Outcome.Unknown, (await SendAsync(cluster)).Outcome);
        ready.SetResult();

        await MeshFixture.Eventually("senders learn that there is no subscriber", async () => (await SendAsync(cluster)).Reason == FailureReason.NoSubscriber);
    }

    private Task<SiloCluster> StartAsync(bool registeredBefore) => registeredBefore ? SiloCluster.StartAsync(1, before: AddStorage) : SiloCluster.StartAsync(1, after: AddStorage);

    private bool IsOurs(GrainId rendezvous) => $"{rendezvous}".Contains(_topic, StringComparison.Ordinal);

    private void AddStorage(ISiloBuilder silo) => AddStorage(silo, reading: null);

    private void AddStorage(ISiloBuilder silo, Func<GrainId, Task>? reading)
        => silo.Services.AddKeyedSingleton<IGrainStorage>("PubSubStore", (services, _) => new PersistentStorage(_records, services.GetRequiredService<Serializer>(), reading));

    private async Task<SendResult> SendAsync(SiloCluster cluster, string? topic = null)
        => await cluster.Outside.SendAsync(MemberId.Parse(SiloCluster.View(cluster.Silos[0]).Self.Node.Value), "x"u8.ToArray(), Profile.Control, topic ?? _topic);

    private sealed class NoSubscriptions : IStreamSubscriptionManagerAdmin, IStreamSubscriptionManager
    {
        public IStreamSubscriptionManager GetStreamSubscriptionManager(string managerType) => this;

        public Task<IEnumerable<StreamSubscription>> GetSubscriptions(string streamProviderName, StreamId streamId) => Task.FromResult<IEnumerable<StreamSubscription>>([]);

        public Task<StreamSubscription> AddSubscription(string streamProviderName, StreamId streamId, GrainReference grainRef) => throw new NotSupportedException();

        public Task RemoveSubscription(string streamProviderName, StreamId streamId, Guid subscriptionId) => throw new NotSupportedException();
    }

    /// <summary>The outcome is <see cref="Outcome.Unknown"/> if Orleans needs long to read the subscriptions.</summary>
    [Collection(TimingGroup.Name)]
    public sealed class AfterARestart
    {
        private readonly SubscriptionStorageTests _storage = new();

        [Theory]
        [InlineData(true)]
        [InlineData(false)]
        public async Task Subscriptions_in_the_users_storage_survive_a_stop_of_the_whole_cluster(bool registeredBefore)
        {
            await using (var first = await _storage.StartAsync(registeredBefore))
            {
                await first.Client.GetGrain<IOrdersListener>(_storage._topic).Listen();
                Assert.Equal(Outcome.Delivered, (await _storage.SendAsync(first)).Outcome);
                await MeshFixture.Eventually("the grain has heard it", () => OrdersListener.Heard(_storage._topic).Count == 1);
            }

            Assert.Contains(_storage._records.Keys, key => key.Contains(_storage._topic, StringComparison.Ordinal));
            await using var second = await _storage.StartAsync(registeredBefore);

            Assert.Equal(Outcome.Delivered, (await _storage.SendAsync(second)).Outcome);
            await MeshFixture.Eventually("the grain has heard of both", () => OrdersListener.Heard(_storage._topic).Count == 2);
        }
    }
}

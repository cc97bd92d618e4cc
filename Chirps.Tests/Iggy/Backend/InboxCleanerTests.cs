using Chirps.Channels.Subscribing;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

public sealed class InboxCleanerTests : IAsyncLifetime
{
    private static readonly MemberId _worker = MemberId.Parse("worker");
    private static readonly string _inbox = DurableChannels.Inbox(_worker);

    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_inbox_of_a_node_that_is_gone_is_removed_once_it_is_read_and_created_again_by_the_next_message()
    {
        var (host, cleaner) = await StartAsync(TimeSpan.Zero);
        var worker = await StartWorkerAsync(host);
        await CleanAsync(cleaner);
        Assert.NotNull(await InboxAsync(host));
        await worker.DisposeAsync();
        await MeshFixture.Eventually("it has left", () => host.Membership.TryGet(_worker, out var member) && !member.IsPresent);

        await cleaner.CleanAsync(TimeSpan.FromHours(1), CancellationToken.None);
        Assert.NotNull(await InboxAsync(host));
        await CleanAsync(cleaner);
        Assert.Null(await InboxAsync(host));
        Assert.DoesNotContain(await _mesh.Channels(host).ListAsync(), static channel => channel.Name.StartsWith(DurableChannels.RemovedPrefix, StringComparison.Ordinal));

        Assert.Equal(Outcome.Persisted, (await host.SendAsync(_worker, "again"u8.ToArray(), Profile.Durable, "t")).Outcome);
        await CleanAsync(cleaner);
        Assert.Equal(1ul, (await InboxAsync(host))!.Messages);
        worker = await _mesh.StartAsync(_mesh.Options("worker", host));
        using var subscription = worker.Subscribe("t");
        Assert.Equal(["again"], await DurableMesh.TakeAsync(subscription, 1));
    }

    [Fact]
    [Expects(LogEvent.UnreadInboxDeleted)]
    [Trait("Group", "waits")]
    public async Task Unread_messages_are_deleted_only_after_the_configured_time_and_that_is_logged()
    {
        var (host, cleaner) = await StartAsync(TimeSpan.FromMilliseconds(1));
        await (await StartWorkerAsync(host)).DisposeAsync();
        await host.SendAsync(_worker, "lost"u8.ToArray(), Profile.Durable, "t");
        await MeshFixture.Eventually("it has left", () => host.Membership.TryGet(_worker, out var member) && !member.IsPresent);

        await MeshFixture.Eventually("the inbox is deleted", async () =>
        {
            await CleanAsync(cleaner);
            return await InboxAsync(host) is null;
        });

        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.UnreadInboxDeleted));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_offsets_of_a_node_in_the_broadcasts_are_deleted_with_its_inbox()
    {
        var (host, cleaner) = await StartAsync(TimeSpan.Zero);
        var worker = await StartWorkerAsync(host);
        using (var subscription = worker.Subscribe("read"))
        {
            await BroadcastAsync("read");
            await DurableMesh.TakeAsync(subscription, 1);
            await MeshFixture.Eventually("the common offset is stored", async () => await CountOffsetsAsync() == 1);

            // A topic without a subscriber holds the common offset back, so the other one gets its own.
            await BroadcastAsync("unread");
            await BroadcastAsync("read");
            await DurableMesh.TakeAsync(subscription, 1);
        }

        await worker.DisposeAsync();
        await MeshFixture.Eventually("it has left", () => host.Membership.TryGet(_worker, out var member) && !member.IsPresent);
        Assert.Equal(3, await CountOffsetsAsync());

        await CleanAsync(cleaner);

        Assert.Equal(0, await CountOffsetsAsync());

        async Task BroadcastAsync(string topic) => await host.BroadcastAsync("x"u8.ToArray(), Profile.Durable, topic, new SendSettings(OrderingKey: "key"));

        async Task<int> CountOffsetsAsync()
        {
            var (link, partition) = (_mesh.Link(host), DurableChannels.PartitionOf(DurableChannels.Broadcast, "key", 4));
            var consumers = DurableChannels.TopicReaders(_worker, "read").Append(DurableChannels.ReaderOf(_worker));
            var offsets = await Task.WhenAll(consumers.Select(consumer => link.Store!.LoadProgressAsync(DurableChannels.Broadcast, partition, consumer, default)));
            return offsets.Count(static offset => offset is not null);
        }
    }

    private static Task CleanAsync(InboxCleaner cleaner) => cleaner.CleanAsync(TimeSpan.Zero, CancellationToken.None);

    private async Task<(MeshNode Host, InboxCleaner Cleaner)> StartAsync(TimeSpan deleteAfter)
    {
        var options = _mesh.Options("host");
        options.Backends.Iggy.DeleteInboxesAfter = deleteAfter;
        var host = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(host);
        return (host, _mesh.Backend(host).Cleaner!);
    }

    /// <summary>Starts a worker, and waits until it has read a message.</summary>
    private async Task<MeshNode> StartWorkerAsync(MeshNode host)
    {
        var worker = await _mesh.StartAsync(_mesh.Options("worker", host));
        await _mesh.ReachesServer(worker);
        using var subscription = worker.Subscribe("t");
        await MeshFixture.Eventually("the host knows it", () => host.Membership.Count(MemberStatus.Alive) == 2);
        await host.SendAsync(_worker, "first"u8.ToArray(), Profile.Durable, "t");
        Assert.Equal(["first"], await DurableMesh.TakeAsync(subscription, 1));
        return worker;
    }

    private Task<ChannelReport?> InboxAsync(MeshNode host) => _mesh.Channels(host).FindAsync(_inbox);
}

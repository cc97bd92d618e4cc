using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Retention on servers that delete only closed segments, and none after the lowest stored offset.</summary>
[Trait("Group", "processes")]
public sealed class IggyRetentionTests : IAsyncLifetime
{
    private const string Stream = ImitatedMesh.Stream;
    private const int HalfSegment = 512 * 1024;

    private readonly ImitatedMesh _mesh = new() { Configure = static iggy => (iggy.Retention, iggy.SegmentBytes) = (TimeSpan.FromHours(1), (2 * HalfSegment) + 1) };

    private IggyStore Store => _mesh.Store;

    private StoredOffsets Offsets => new(_mesh.Client, Stream, "orders");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [IndependentServerTheory]
    [InlineData("0.9-edge")]
    [InlineData("0.10")]
    public async Task No_offset_of_Chirps_holds_expired_segments_and_each_keeps_its_progress(string release)
    {
        await StartAsync(release);
        string[] readers = ["chirps.group/billing", "audit", "chirps.resent", "chirps.stream.a", "chirps.stream.renamed", "chirps.copy/1"];
        await Task.WhenAll(readers.Select(reader => Store.StoreProgressAsync("orders", 0, reader, 1, default)));
        await Store.TryRegisterAsync("orders", ReaderKind.Group, "billing", default);
        await Store.RegisterIfNeededAsync("orders", "chirps.copy/1", default);
        await _mesh.Backend.Link.PartitionsAsync(DurableChannels.Inbox(MemberId.Parse("renamed")));
        await _mesh.Backend.Cleaner!.CleanAsync(TimeSpan.Zero, default);
        var held = await CleanAsync(rounds: 0);

        var freed = await CleanAsync(rounds: 2);

        Assert.Equal((6ul, true), (held.Messages, held.KeepsExpired));
        Assert.Equal((2ul, false), (freed.Messages, freed.KeepsExpired));
        Assert.True(freed.OldestStoredAt - held.OldestStoredAt > TimeSpan.FromHours(1));
        await Assert.AllAsync(readers, async reader => Assert.Equal(1ul, await Store.LoadProgressAsync("orders", 0, reader, default)));
        Assert.Equal(["audit 2", "billing 2", "chirps.stream.a 2"], (await _mesh.Channels.LagAsync("orders")).Select(static lag => $"{lag.Consumer} {lag.Lag}").Order());
    }

    [IndependentServerFact]
    public async Task A_reader_that_returns_gets_its_gap_and_every_message_that_has_not_expired()
    {
        await StartAsync();
        await CleanAsync(rounds: 2);

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await using var feed = new ChannelFeed(new IggyLink(_mesh.Backend.Link), "orders", new ChannelStart { Reader = "audit", Positions = [6] }, new ChannelFeedOptions());

        Assert.NotNull((await feed.TakeAsync(timeout.Token)).Gap);
        Assert.Equal((4ul, 5ul), ((await feed.TakeAsync(timeout.Token)).Offset, (await feed.TakeAsync(timeout.Token)).Offset));
    }

    [IndependentServerFact]
    public async Task A_broadcast_without_a_subscriber_does_not_keep_later_ones()
    {
        await _mesh.StartAsync("--servers 1");
        await _mesh.Cluster.RunAsync("backdate 7200");
        using (var subscription = _mesh.Node.Subscribe("heard"))
        using (_mesh.Node.Subscribe("never sent"))
        {
            await BroadcastAsync("heard", "unheard", "heard");
            await DurableMesh.TakeAsync(subscription, 2);
            await _mesh.Node.DisposeAsync();
        }

        await _mesh.StartNodeAsync("b");
        await BroadcastAsync("heard", "heard", "heard", "heard");

        Assert.Equal(7ul, (await CleanAsync(rounds: 0, DurableChannels.Broadcast)).Messages);
        Assert.Equal(1ul, (await CleanAsync(rounds: 2, DurableChannels.Broadcast)).Messages);
    }

    [IndependentServerFact]
    [Expects(LogEvent.PartitionWentBack)]
    public async Task The_offsets_of_a_topic_are_recorded_again_after_their_channel_was_lost()
    {
        await _mesh.StartAsync("--servers 1");
        var name = DurableChannels.TopicReaders(_mesh.Node.Membership.Self.Id, "heard")[0];
        using var subscription = _mesh.Node.Subscribe("heard");
        await ReadAheadAsync(200);

        await _mesh.Client.DeleteTopicAsync(Stream, DurableChannels.Broadcast);

        await ReadAheadAsync(150);

        // A topic gets its own offsets when it is far ahead of a message without a subscriber.
        async Task ReadAheadAsync(int count)
        {
            foreach (var topic in Enumerable.Repeat("heard", count).Prepend("unheard"))
            {
                await _mesh.Node.BroadcastAsync(new byte[1], Profile.Durable, topic);
            }

            await DurableMesh.TakeAsync(subscription, count);
            await MeshFixture.Eventually($"it is recorded after {count} messages", async ()
                => (await Store.ListReadersAsync(DurableChannels.Broadcast, default)).Any(reader => reader.Name == name));
        }
    }

    [IndependentServerFact]
    public async Task The_offset_of_a_reader_that_moves_stays()
    {
        await StartAsync();
        await CleanAsync(rounds: 1);

        await Store.StoreProgressAsync("orders", 0, "audit", 2, default);
        await CleanAsync(rounds: 1);

        Assert.Equal(2ul, await Offsets.LoadOffsetAsync(IggyConsumer.Of("audit"), 0, default));
    }

    [IndependentServerFact]
    public async Task Offsets_of_other_programs_are_neither_released_nor_removed_and_the_report_shows_their_effect()
    {
        await StartAsync();
        await Store.StoreProgressAsync("orders", 0, "theirs", 1, default);
        await _mesh.Client.CreateGroupAsync(Stream, "orders", "theirs");
        await _mesh.Client.JoinGroupAsync(Stream, "orders", "theirs");
        await Offsets.StoreAsync(IggyConsumer.Group("theirs"), 0, 1, default);
        await _mesh.Client.LeaveGroupAsync(Stream, "orders", "theirs");

        Assert.False(await _mesh.Channels.RemoveReaderAsync("orders", "theirs"));
        Assert.True((await CleanAsync(rounds: 2)).KeepsExpired);
        Assert.Equal(1ul, await Offsets.LoadOffsetAsync(IggyConsumer.Of("theirs"), 0, default));
        Assert.Equal(1ul, await Offsets.LoadOffsetAsync(IggyConsumer.Group("theirs"), 0, default));
    }

    [IndependentServerFact]
    public async Task A_released_offset_skips_nothing_in_a_channel_that_was_emptied()
    {
        await StartAsync();
        await CleanAsync(rounds: 2);

        await _mesh.Channels.EmptyAsync("orders");
        await _mesh.PublishAsync(3);

        Assert.Null(await Store.LoadProgressAsync("orders", 0, "audit", default));
    }

    [IndependentServerTheory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_removed_reader_leaves_nothing_at_the_server(int rounds)
    {
        await StartAsync();
        await CleanAsync(rounds);

        Assert.True(await _mesh.Channels.RemoveReaderAsync("orders", "audit"));

        Assert.Empty(await _mesh.Client.GetGroupsAsync(Stream, "orders"));
        Assert.Null(await Store.LoadProgressAsync("orders", 0, "audit", default));
    }

    /// <summary>Fills "orders" with two expired segments of two messages each, and two new messages. The reader "audit" has processed one.</summary>
    private async Task StartAsync(string release = "0.9")
    {
        await _mesh.StartAsync($"--release {release} --lag 0");
        await _mesh.Cluster.RunAsync("backdate 7200");
        await _mesh.PublishAsync(4, HalfSegment);
        await _mesh.Cluster.RunAsync("backdate 0");
        await _mesh.PublishAsync(2);
        await Store.TryRegisterAsync("orders", ReaderKind.Named, "audit", default);
        await Store.StoreProgressAsync("orders", 0, "audit", 1, default);
    }

    private async Task BroadcastAsync(params string[] topics)
    {
        foreach (var topic in topics)
        {
            await _mesh.Node.BroadcastAsync(new byte[HalfSegment], Profile.Durable, topic);
        }

        await MeshFixture.Eventually("the outbox is empty", () => _mesh.Channels.Status.Outbox.Messages == 0);
    }

    /// <summary>Lets the node check the offsets, and then the server apply the retention.</summary>
    private async Task<ChannelReport> CleanAsync(int rounds, string channel = "orders")
    {
        for (var round = 0; round < rounds; round++)
        {
            await _mesh.Link.Releaser!.RunRoundAsync(_mesh.Store, default);
        }

        await _mesh.Cluster.RunAsync("clean");
        return (await _mesh.Channels.FindAsync(channel))!;
    }
}

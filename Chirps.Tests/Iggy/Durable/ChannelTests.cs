using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Durable;

/// <summary>Channels through a node that hosts the server.</summary>
[Trait(TestServer.Trait, "Iggy")]
public sealed class ChannelTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new(onTestServer: true);
    private MeshNode _node = null!;
    private IDurableChannels _channels = null!;

    public async Task InitializeAsync()
    {
        _node = (await _mesh.StartAsync("a"))[0];
        _channels = _mesh.Channels(_node);
    }

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Publishing_creates_a_channel_and_the_list_shows_its_partitions()
    {
        var receipts = await Publish("orders", "k", 0, 5);

        Assert.All(receipts, receipt => Assert.Equal((Outcome.Persisted, receipts[0].Partition), (receipt.Outcome, receipt.Partition)));
        _mesh.AssertOffsets(_node, [0, 1, 2, 3, 4], receipts.Select(receipt => receipt.Offset));
        // In a cluster, the list has the counts of one server, which can be behind for a moment.
        await MeshFixture.Eventually("the list has the messages", async () => (await _channels.ListAsync())[^1].Messages >= 5);
        var listed = await _channels.ListAsync();
        Assert.Equal(["chirps.broadcast", "chirps.inbox.a", "orders"], listed.Select(channel => channel.Name));
        Assert.Equal(5ul, listed[2].Messages);
        Assert.Equal(4, listed[2].Partitions.Count);
        var partition = listed[2].Partitions[receipts[0].Partition!.Value];
        Assert.Equal((0ul, 5ul, 5ul), (partition.FirstOffset, partition.NextOffset, partition.Messages));
        Assert.InRange(partition.SizeBytes, 1ul, 5000ul);
    }

    [Fact]
    public async Task A_channel_can_be_emptied_and_deleted()
    {
        await Publish("orders", "k", 0, 5);

        await _channels.EmptyAsync("orders");
        Assert.Equal(0ul, (await _channels.FindAsync("orders"))!.Messages);
        await Publish("orders", "k", 5, 7);
        Assert.Equal(Texts(5, 7), await Replay("orders", new ReplaySettings()));
        await _channels.DeleteAsync("orders");

        Assert.Null(await _channels.FindAsync("orders"));
        Assert.Equal(ChannelFault.UnknownChannel, (await Assert.ThrowsAsync<ChannelException>(() => _channels.DeleteAsync("orders"))).Fault);
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.EmptyAsync("chirps.broadcast"));
    }

    [Fact]
    public async Task The_lag_of_a_reader_is_reported_without_asking_for_its_name()
    {
        await Publish("orders", "k", 0, 5);
        var link = _mesh.Link(_node);

        await using var feed = new ChannelFeed(new IggyLink(link), "orders", new ChannelStart { Reader = "billing", Name = "billing" }, new ChannelFeedOptions());
        var first = await feed.TakeAsync();

        await MeshFixture.Eventually("the reader is listed", async () => (await _channels.LagAsync("orders")).Any(static lag => lag.Consumer == "billing"));
        await link.Client!.StoreOffsetAsync(IggyConsumer.Of("billing"), link.Stream, "orders", (uint)first.Partition, first.Offset);
        var lag = Assert.Single(await _channels.LagAsync("orders"));
        Assert.Equal(("billing", false, 4ul), (lag.Consumer, lag.IsGroup, lag.Lag));
        var watch = _mesh.Backend(_node).Owed!;
        await watch.RunOnceAsync(isComplete: true, CancellationToken.None);
        var (labels, behind, _) = Assert.Single(watch.Readers);
        Assert.Equal(("orders", "billing", 4), (labels[0], labels[1], behind));

        await Publish("orders", "k", 5, 7);
        await watch.RunOnceAsync(isComplete: false, CancellationToken.None);
        Assert.Equal(6, Assert.Single(watch.Readers).Stalled);
    }

    [Fact]
    public async Task Messages_to_a_channel_that_is_being_created_keep_their_order()
    {
        var receipts = await Publish("new", "k", 0, 500);

        _mesh.AssertOffsets(_node, Enumerable.Range(0, 500), receipts.Select(receipt => receipt.Offset));
        Assert.Equal(Texts(0, 500), await Replay("new", new ReplaySettings()));
    }

    [Fact]
    public async Task A_replay_of_several_partitions_is_in_the_order_of_storage()
    {
        for (var number = 0; number < 20; number++)
        {
            await Publish("orders", $"key-{number}", number, number + 1);
        }

        Assert.True((await _channels.FindAsync("orders"))!.Partitions.Count(partition => partition.Messages > 0) > 1);
        Assert.Equal(Texts(0, 20), await Replay("orders", new ReplaySettings()));
        Assert.Equal(Texts(0, 7), await Replay("orders", new ReplaySettings { Limit = 7 }));
    }

    [Fact]
    public async Task Each_channel_has_its_own_retention()
    {
        await Publish("orders", "k", 0, 3);

        await _channels.RetainAsync("orders", TimeSpan.FromDays(365));
        await _channels.RetainAsync("telemetry", TimeSpan.FromDays(1));

        Assert.Equal(
            [("orders", 365.0, 3ul), ("telemetry", 1.0, 0ul)],
            (await _channels.ListAsync()).Where(static channel => channel.Name[0] is 'o' or 't').Select(static channel => (channel.Name, channel.Retention!.Value.TotalDays, channel.Messages)));
        await _channels.RetainAsync("orders", TimeSpan.Zero);
        Assert.Null((await _channels.FindAsync("orders"))!.Retention);
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.RetainAsync("chirps.broadcast", TimeSpan.FromDays(1)));
    }

    [Fact]
    public async Task A_replay_starts_at_an_offset_or_at_an_instant()
    {
        var receipts = await Publish("orders", "k", 0, 10);
        var items = await Items("orders", new ReplaySettings());
        await Publish("orders", "k", 10, 12);
        var later = (await Items("orders", new ReplaySettings()))[10].StoredAt;

        Assert.Equal(Texts(4, 12), await Replay("orders", new ReplaySettings { From = ReplayStart.Offset(4), Partition = receipts[0].Partition }));
        Assert.Equal(Texts(0, 12), await Replay("orders", new ReplaySettings { From = ReplayStart.Instant(items[0].StoredAt) }));
        Assert.Equal(Texts(10, 12), await Replay("orders", new ReplaySettings { From = ReplayStart.Instant(later) }));
        Assert.Empty(await Replay("orders", new ReplaySettings { From = ReplayStart.Instant(later.AddDays(1)) }));
        Assert.Empty(await Replay("orders", new ReplaySettings { From = ReplayStart.Now }));
        Assert.Empty(await Replay("orders", new ReplaySettings { From = ReplayStart.Offset(12), Partition = receipts[0].Partition }));
    }

    [Fact]
    public async Task A_replayed_message_has_its_position_and_metadata()
    {
        var id = Guid.NewGuid();
        var receipt = await _channels.PublishAsync("orders", "x"u8.ToArray(), new PublishSettings("k", "t", id));

        var item = Assert.Single(await Items("orders", new ReplaySettings()));

        Assert.Equal(receipt.Partition, item.Partition);
        _mesh.AssertOffsets(_node, [(int)item.Offset], [receipt.Offset]);
        Assert.Equal((id, "a", "t", "k"), (item.Header!.Value.MessageId, item.Header.Value.Sender.ToString(), item.Header.Value.Topic, item.Header.Value.OrderingKey));
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_follower_gets_everything_published_after_its_start_even_if_the_server_restarts()
    {
        await Publish("orders", "k", 0, 3);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var follower = (await _mesh.StartAsync(_mesh.Options("b", _node)));
        await _mesh.ReachesServer(follower);
        var items = await _mesh.Channels(follower).ReplayAsync("orders", new ReplaySettings { From = ReplayStart.Now, Follow = true }, timeout.Token);
        await using var reader = items.GetAsyncEnumerator(timeout.Token);
        await Publish("orders", "k", 3, 6);
        Assert.Equal(Texts(3, 6), await Next(reader, 3));

        var waiting = Next(reader, 2);
        await _node.DisposeAsync();
        var options = _mesh.Options("a");
        options.Mesh.ListenAddress = _node.Membership.Self.Address.ToString();
        _channels = _mesh.Channels(await _mesh.StartAsync(options));
        await Publish("orders", "k", 6, 8);

        Assert.Equal(Texts(6, 8), await waiting);
    }

    [Fact]
    public async Task A_follower_can_be_canceled()
    {
        await Publish("orders", "k", 0, 1);
        using var canceling = new CancellationTokenSource();
        var items = await _channels.ReplayAsync("orders", new ReplaySettings { Follow = true });
        await using var reader = items.GetAsyncEnumerator(canceling.Token);
        await Next(reader, 1);

        var waiting = reader.MoveNextAsync();
        await canceling.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.AsTask());
    }

    [Fact]
    public async Task Unknown_names_and_invalid_settings_are_reported()
    {
        await Publish("orders", "k", 0, 1);

        Assert.Null(await _channels.FindAsync("nowhere"));
        Assert.Equal(ChannelFault.UnknownChannel, (await Assert.ThrowsAsync<ChannelException>(() => _channels.ReplayAsync("nowhere", new ReplaySettings()))).Fault);
        Assert.Equal(ChannelFault.UnknownChannel, (await Assert.ThrowsAsync<ChannelException>(() => _channels.LagAsync("nowhere"))).Fault);
        Assert.Equal(ChannelFault.UnknownPartition, (await Assert.ThrowsAsync<ChannelException>(() => _channels.ReplayAsync("orders", new ReplaySettings { Partition = 4 }))).Fault);
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.ReplayAsync("orders", new ReplaySettings { From = ReplayStart.Offset(0) }));
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.ReplayAsync("orders", new ReplaySettings { Limit = 0 }));
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.PublishAsync("chirps.broadcast", default).AsTask());
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.PublishAsync("", default).AsTask());
        await Assert.ThrowsAsync<ArgumentException>(() => _channels.PublishAsync(new string('x', 256), default).AsTask());
    }

    [Fact]
    public async Task The_lag_is_the_number_of_messages_that_a_consumer_has_not_processed()
    {
        var receipts = await Publish("orders", "k", 0, 10);
        await _mesh.Link(_node).Client!.StoreOffsetAsync(IggyConsumer.Of("mine"), _mesh.Link(_node).Stream, "orders", (uint)receipts[0].Partition!, 6);

        var lags = await _channels.LagAsync("orders", ["mine", "nobody"]);

        Assert.Equal([("mine", 3ul), ("nobody", 10ul)], lags.Select(lag => (lag.Consumer, lag.Lag)));
        Assert.Equal(
            (6ul, 10ul, 3ul),
            lags[0].Partitions.Where(partition => partition.StoredOffset is not null).Select(partition => (partition.StoredOffset!.Value, partition.NextOffset, partition.Lag)).Single());
        Assert.Empty(await _channels.LagAsync("orders"));
    }

    [Fact]
    public async Task Nodes_that_read_broadcasts_are_listed_as_consumers_of_the_broadcast_channel()
    {
        using var subscription = _node.Subscribe("t");
        await _node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t");
        await DurableMesh.TakeAsync(subscription, 1);
        await MeshFixture.Eventually("the node has stored how far it read", () => _node.Metrics.ToPrometheusText().Contains("chirps_durable_lag_broadcast 0", StringComparison.Ordinal));

        var lags = await Until(() => _channels.LagAsync("chirps.broadcast"), found => found.Count == 1);

        Assert.Equal(("chirps.node.a", 0ul), (lags[0].Consumer, lags[0].Lag));
    }

    [EmbeddedFact]
    public async Task A_repeated_id_does_not_shift_the_offsets_of_other_messages()
    {
        var id = Guid.NewGuid();
        var first = _channels.PublishAsync("orders", "0"u8.ToArray(), new PublishSettings("k")).AsTask();

        // These messages wait for the first one, and are then sent in one request.
        var ids = new Guid?[] { id, null, id, null, null };
        var receipts = await Task.WhenAll(ids.Select(one => _channels.PublishAsync("orders", "x"u8.ToArray(), new PublishSettings("k", MessageId: one)).AsTask()));

        Assert.Equal(0ul, (await first).Offset);
        Assert.Equal([1ul, 2, 1, 3, 4], receipts.Select(receipt => receipt.Offset!.Value));
        Assert.Equal([false, false, true, false, false], receipts.Select(receipt => receipt.IsDuplicate));
    }

    [EmbeddedFact]
    [Expects(LogEvent.NoDurableServer)]
    [Trait("Group", "waits")]
    public async Task A_node_without_a_server_reports_that_and_queues_messages()
    {
        var options = _mesh.Options("b");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var alone = _mesh.Channels(await _mesh.StartAsync(options));

        var receipt = await alone.PublishAsync("orders", "x"u8.ToArray());

        Assert.Equal(Outcome.Queued, receipt.Outcome);
        Assert.Equal((false, null, 1, true), (alone.Status.IsConnected, alone.Status.Address, alone.Status.Outbox.Messages, alone.Status.IsReady));
        Assert.Equal(ChannelFault.NoServer, (await Assert.ThrowsAsync<ChannelException>(() => alone.ListAsync())).Fault);
        Assert.Equal((true, true), (_channels.Status.IsConnected, _channels.Status.IsReady));
    }

    [EmbeddedFact]
    public async Task A_node_is_not_ready_for_durable_messages_when_its_outbox_is_full()
    {
        var options = _mesh.Options("b");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        options.Backends.Iggy.OutboxMessages = 1;
        var node = await _mesh.StartAsync(options);
        var alone = _mesh.Channels(node);
        Assert.True(alone.Status.IsReady);
        Assert.True(Check(node).IsGood);

        await alone.PublishAsync("orders", "x"u8.ToArray());

        Assert.False(alone.Status.IsReady);
        Assert.False(Check(node).IsGood);
        Assert.EndsWith("is full", Check(node).Text, StringComparison.Ordinal);
        Assert.Equal(FailureReason.OutboxFull, (await alone.PublishAsync("orders", "x"u8.ToArray())).Reason);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Hundreds_of_abandoned_groups_do_not_hide_the_lag_of_another_one()
    {
        await Publish("orders", "k", 0, 5);
        var (store, watch) = (_mesh.Link(_node).Store!, _mesh.Backend(_node).Owed!);
        for (var group = 0; group < 502; group++)
        {
            await store.TryRegisterAsync("orders", ReaderKind.Group, $"group-{group}", CancellationToken.None);
        }

        await watch.RunOnceAsync(isComplete: true, CancellationToken.None);
        await watch.RunOnceAsync(isComplete: true, CancellationToken.None);

        var lags = watch.Readers;
        Assert.Equal((501, "*", 10, 10), (lags.Length, lags[^1].Labels[1], lags[^1].Lag, lags[^1].Stalled));
    }

    private static HealthCheck Check(MeshNode node) => node.Health().Checks.Single(check => check.Name == IggyOptions.BackendName);

    private static IEnumerable<string> Texts(int from, int to) => Enumerable.Range(from, to - from).Select(number => $"{number}");

    private static async Task<T> Until<T>(Func<Task<T>> ask, Func<T, bool> holds)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (true)
        {
            var answer = await ask();
            if (holds(answer))
            {
                return answer;
            }

            await timer.WaitForNextTickAsync(timeout.Token);
        }
    }

    private static async Task<string[]> Next(IAsyncEnumerator<ReplayItem> reader, int count)
    {
        var texts = new string[count];
        for (var index = 0; index < count; index++)
        {
            Assert.True(await reader.MoveNextAsync());
            texts[index] = Encoding.UTF8.GetString(reader.Current.Payload);
        }

        return texts;
    }

    /// <summary>Publishes numbers, without waiting for the receipt of one before the next.</summary>
    private async Task<ChannelReceipt[]> Publish(string channel, string key, int from, int to)
        => await Task.WhenAll(Texts(from, to).Select(text => _channels.PublishAsync(channel, Encoding.UTF8.GetBytes(text), new PublishSettings(key, Deadline: MeshFixture.WaitTimeout)).AsTask()));

    private async Task<List<ReplayItem>> Items(string channel, ReplaySettings settings)
    {
        var items = new List<ReplayItem>();
        await foreach (var item in await _channels.ReplayAsync(channel, settings))
        {
            items.Add(item);
        }

        return items;
    }

    private async Task<IEnumerable<string>> Replay(string channel, ReplaySettings settings)
        => (await Items(channel, settings)).Select(item => Encoding.UTF8.GetString(item.Payload));
}

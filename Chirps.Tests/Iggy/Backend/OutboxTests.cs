using System.Text;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

public sealed class OutboxTests : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Without_a_server_messages_wait_in_the_outbox_even_across_a_restart_and_arrive_in_order()
    {
        var host = _mesh.Options("host");
        var seed = await _mesh.StartAsync(host);
        var seeds = new[] { seed.Membership.Self.Address.ToString() };
        await seed.DisposeAsync();
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = seeds;
        var alone = await _mesh.StartAsync(options);
        var first = await Broadcast(alone, 0, 20);
        await alone.DisposeAsync();
        var again = await _mesh.StartAsync(options);
        var second = await Broadcast(again, 20, 40);
        Assert.Contains("chirps_outbox_depth 40\n", again.Metrics.ToPrometheusText(), StringComparison.Ordinal);

        var back = await _mesh.StartAsync(_mesh.Options("host"));
        using var subscription = back.Subscribe("t");
        await again.JoinAsync([back.Membership.Self.Address.ToString()]);

        Assert.All(first.Concat(second), outcome => Assert.Equal(Outcome.Queued, outcome));
        Assert.Equal(Enumerable.Range(0, 40).Select(number => $"{number}"), await DurableMesh.TakeAsync(subscription, 40));
        await MeshFixture.Eventually("the metric shows an empty outbox", () => again.Metrics.ToPrometheusText().Contains("chirps_outbox_depth 0\n", StringComparison.Ordinal));
        Assert.Contains("chirps_outbox_delivered_total 40\n", again.Metrics.ToPrometheusText(), StringComparison.Ordinal);
        Assert.Equal(40, subscription.Received);
    }

    [Fact]
    [Expects(LogEvent.OutboxPositionIgnored, LogEvent.OutboxSegmentsMissing)]
    public async Task A_recorded_position_after_the_last_message_is_ignored()
    {
        var host = await _mesh.StartAsync(_mesh.Options("host"));
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var outbox = Path.Combine(options.Mesh.DataDirectory, "outbox", "a");
        Directory.CreateDirectory(outbox);
        await File.WriteAllTextAsync(Path.Combine(outbox, "position"), "1000");
        var node = await _mesh.StartAsync(options);
        using var subscription = host.Subscribe("t");

        Assert.All(await Broadcast(node, 0, 3), outcome => Assert.Equal(Outcome.Queued, outcome));
        await node.JoinAsync([host.Membership.Self.Address.ToString()]);

        Assert.Equal(["0", "1", "2"], await DurableMesh.TakeAsync(subscription, 3));
    }

    [Theory]
    [InlineData(3, 1 << 20)]
    [InlineData(100, 700)]
    public async Task A_full_outbox_rejects_new_messages(int messages, int bytes)
    {
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        options.Backends.Iggy.OutboxMessages = messages;
        options.Backends.Iggy.OutboxBytes = bytes;
        var node = await _mesh.StartAsync(options);

        var outcomes = await Broadcast(node, 0, 4);

        Assert.Equal([Outcome.Queued, Outcome.Queued, Outcome.Queued, Outcome.Rejected], outcomes);
        Assert.Equal(FailureReason.OutboxFull, (await node.BroadcastAsync("x"u8.ToArray(), Profile.Durable, "t")).Stored!.Value.Reason);
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task A_restart_of_the_server_under_load_loses_no_confirmed_message_and_keeps_the_order()
    {
        var nodes = await _mesh.StartAsync("a", "b");
        using var stop = new CancellationTokenSource();
        var confirmed = new List<string>();
        var publishing = PublishAsync(nodes[1], confirmed, stop.Token);
        await MeshFixture.Eventually("some are stored", () => Confirmed(confirmed) >= 50);

        await nodes[0].DisposeAsync();
        var lost = Confirmed(confirmed);
        await MeshFixture.Eventually("some go to the outbox", () => Confirmed(confirmed) >= lost + 50);
        var options = _mesh.Options("a");
        options.Mesh.ListenAddress = nodes[0].Membership.Self.Address.ToString();
        var back = await _mesh.StartAsync(options);
        using var subscription = back.Subscribe("t");
        await MeshFixture.Eventually("the outbox was emptied", () => nodes[1].Metrics.ToPrometheusText().Contains("chirps_outbox_depth 0\n", StringComparison.Ordinal));
        await stop.CancelAsync();
        await publishing;
        await MeshFixture.Eventually("the rest of the outbox was emptied", () => nodes[1].Metrics.ToPrometheusText().Contains("chirps_outbox_depth 0\n", StringComparison.Ordinal));

        var seen = new List<string>();
        while (seen.LastOrDefault() != confirmed[^1])
        {
            seen.AddRange(await DurableMesh.TakeAsync(subscription, 1));
        }

        Assert.Equal(seen.Distinct(), seen);
        Assert.Equal(seen.Order(StringComparer.Ordinal), seen);
        Assert.Empty(confirmed.Except(seen));
    }

    [Fact]
    public async Task A_watcher_of_the_outbox_is_informed_about_the_delivery_of_each_queued_message()
    {
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var node = await _mesh.StartAsync(options);
        using var feed = _mesh.Channels(node).WatchOutbox();
        var queued = new List<Guid>();
        for (var number = 0; number < 5; number++)
        {
            var receipt = await _mesh.Channels(node).PublishAsync("orders", "x"u8.ToArray(), new PublishSettings("k"));
            Assert.Equal(Outcome.Queued, receipt.Outcome);
            queued.Add(receipt.MessageId);
        }

        var host = await _mesh.StartAsync(_mesh.Options("host"));
        await node.JoinAsync([host.Membership.Self.Address.ToString()]);

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var delivered = await feed.Changes.ReadAsync(timeout.Token);
        Assert.Equal((OutboxChangeKind.Delivered, "orders", 0, false), (delivered.Kind, delivered.Channel, delivered.Waiting, delivered.Missed));
        Assert.Equal(queued, delivered.MessageIds);
        Assert.Equal([0ul, 1, 2, 3, 4], delivered.Offsets);
        Assert.Equal(OutboxChangeKind.Emptied, (await feed.Changes.ReadAsync(timeout.Token)).Kind);
    }

    [Fact]
    public async Task Messages_of_many_keys_are_sent_together_and_keep_the_order_of_each_key()
    {
        var options = _mesh.Options("a");
        options.Mesh.Seeds.Nodes = ["127.0.0.1:1"];
        var node = await _mesh.StartAsync(options);
        using var feed = _mesh.Channels(node).WatchOutbox();
        var numbers = Enumerable.Range(0, 2000).ToArray();
        var receipts = await Task.WhenAll(
            numbers.Select(number => _mesh.Channels(node).PublishAsync("orders", Encoding.UTF8.GetBytes($"{number}"), new PublishSettings($"key-{number % 100}")).AsTask()));
        Assert.All(receipts, receipt => Assert.Equal(Outcome.Queued, receipt.Outcome));

        var host = await _mesh.StartAsync(_mesh.Options("host"));
        await node.JoinAsync([host.Membership.Self.Address.ToString()]);

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var changes = new List<OutboxChange>();
        while (changes.LastOrDefault()?.Kind != OutboxChangeKind.Emptied)
        {
            changes.Add(await feed.Changes.ReadAsync(timeout.Token));
        }

        // One request for each partition.
        Assert.Equal(options.Backends.Iggy.Partitions, changes.Count - 1);
        Assert.Equal(receipts.Select(receipt => receipt.MessageId).Order(), changes.SelectMany(change => change.MessageIds).Order());
        var stored = new List<(string Key, int Number)>();
        await foreach (var item in await _mesh.Channels(node).ReplayAsync("orders", new ReplaySettings(), timeout.Token))
        {
            stored.Add((item.Header!.Value.OrderingKey!, int.Parse(item.Payload, System.Globalization.CultureInfo.InvariantCulture)));
        }

        Assert.Equal(numbers, stored.Select(one => one.Number).Order());
        Assert.All(stored.GroupBy(one => one.Key), key => Assert.Equal(key.Select(one => one.Number).Order(), key.Select(one => one.Number)));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.ChannelAcceptsNothing)]
    public async Task A_partition_that_accepts_nothing_does_not_delay_others()
    {
        // Each channel has one partition here, so two channels are enough for the test.
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server);
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = faulty.Url;
        options.Backends.Iggy.Partitions = 1;
        options.Backends.Iggy.SendTimeout = TimeSpan.FromSeconds(10); // one send waits for half of this time while the server is down
        var node = await _mesh.StartAsync(options);
        var channels = _mesh.Channels(node);
        await _mesh.ReachesServer(node);
        faulty.Refuse("stuck", partition: 0);

        // More messages than the outbox returns in one read, and after them one that can be delivered.
        const int Stuck = 16_500;
        var queued = await Task.WhenAll(Enumerable.Range(0, Stuck).Select(number => PublishAsync(channels, "stuck", $"{number}")));
        Assert.All(queued, outcome => Assert.Equal(Outcome.Queued, outcome));
        await server.RestartAsync(() => Assert.Equal(Outcome.Queued, PublishAsync(channels, "free", "first").GetAwaiter().GetResult()));
        await MeshFixture.Eventually("only messages that cannot be delivered are waiting", () => channels.Status.Outbox.Messages == Stuck);

        // New messages to other partitions must not wait in the outbox because of them.
        Assert.Equal(Outcome.Persisted, await PublishAsync(channels, "free", "second"));
        Assert.Equal(Outcome.Queued, await PublishAsync(channels, "stuck", $"{Stuck}"));

        faulty.Refuse("stuck", partition: null);
        await MeshFixture.Eventually("the outbox is empty", () => channels.Status.Outbox.Messages == 0);
        Assert.Equal(["first", "second"], await StoredAsync(channels, "free"));
        Assert.Equal(Enumerable.Range(0, Stuck + 1).Select(number => $"{number}"), await StoredAsync(channels, "stuck"));
    }

    [Theory]
    [InlineData(89)] // the server is not the primary of the partition
    [InlineData(10006)] // it could not write to its disk
    [InlineData(77777)] // a status of a later version
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.ChannelAcceptsNothing)]
    public async Task A_refusal_that_is_not_about_the_message_keeps_it_in_the_outbox(uint status)
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server) { Refusal = (IggyStatus)status };
        var channels = await ChannelsAtAsync(faulty);
        faulty.Refuse("orders", partition: 0);

        Assert.Equal(Outcome.Queued, await PublishAsync(channels, "orders", "tea"));
        var refused = faulty.RefusedSends;
        await MeshFixture.Eventually("the outbox is refused, and tries again", () => faulty.RefusedSends >= refused + 2);
        await MeshFixture.Eventually("the refusal is reported", () => channels.Status.Problem is not null);
        faulty.Refuse("orders", partition: null);

        await MeshFixture.Eventually("the outbox is empty", () => channels.Status.Outbox.Messages == 0);
        Assert.Equal(["tea"], await StoredAsync(channels, "orders"));
    }

    [Fact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.MessagesRejected)]
    public async Task A_message_that_is_too_large_for_the_server_is_rejected()
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server) { Refusal = IggyStatus.PayloadTooBig };
        var channels = await ChannelsAtAsync(faulty);
        faulty.Refuse("orders", partition: 0);

        Assert.Equal(Outcome.Rejected, await PublishAsync(channels, "orders", "tea"));
        Assert.Equal(0, channels.Status.Outbox.Messages);
    }

    [Fact]
    public async Task Messages_reach_a_channel_that_was_created_again_with_fewer_partitions()
    {
        var node = (await _mesh.StartAsync("a"))[0];
        var channels = _mesh.Channels(node);
        Assert.All(await Publish("before"), outcome => Assert.Equal(Outcome.Persisted, outcome));
        var client = _mesh.Link(node).Client!;
        await client.DeleteTopicAsync("chirps", "orders");
        await client.CreateTopicAsync("chirps", "orders", 1);

        await Publish("after");

        await MeshFixture.Eventually("the outbox is empty", () => channels.Status.Outbox.Messages == 0);
        Assert.Equal(Enumerable.Repeat("after", 8), await StoredAsync(channels, "orders"));

        Task<Outcome[]> Publish(string text) => Task.WhenAll(Enumerable.Range(0, 8).Select(key => PublishAsync(channels, "orders", text, $"{key}")));
    }

    /// <summary>Starts a node whose channels have one partition.</summary>
    private async Task<IDurableChannels> ChannelsAtAsync(FaultyServer server)
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = server.Url;
        options.Backends.Iggy.Partitions = 1;
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        return _mesh.Channels(node);
    }

    private static async Task<Outcome> PublishAsync(IDurableChannels channels, string channel, string text, string key = "k")
        => (await channels.PublishAsync(channel, Encoding.UTF8.GetBytes(text), new PublishSettings(key, Deadline: MeshFixture.WaitTimeout))).Outcome;

    private static async Task<List<string>> StoredAsync(IDurableChannels channels, string channel)
    {
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var texts = new List<string>();
        await foreach (var item in await channels.ReplayAsync(channel, new ReplaySettings(), timeout.Token))
        {
            texts.Add(Encoding.UTF8.GetString(item.Payload));
        }

        return texts;
    }

    private static async Task<Outcome[]> Broadcast(MeshNode node, int from, int to)
    {
        var results = await Task.WhenAll(Enumerable.Range(from, to - from).Select(number => node.BroadcastAsync(Encoding.UTF8.GetBytes($"{number}"), Profile.Durable, "t").AsTask()));
        return [.. results.Select(result => result.Stored!.Value.Outcome)];
    }

    private static async Task PublishAsync(MeshNode node, List<string> confirmed, CancellationToken stop)
    {
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            var text = $"{number:D8}";
            var result = (await node.BroadcastAsync(Encoding.UTF8.GetBytes(text), Profile.Durable, "t", cancellationToken: CancellationToken.None)).Stored!.Value;
            lock (confirmed)
            {
                if (result.Outcome is Outcome.Persisted or Outcome.Queued)
                {
                    confirmed.Add(text);
                }
            }
        }
    }

    private static int Confirmed(List<string> confirmed)
    {
        lock (confirmed)
        {
            return confirmed.Count;
        }
    }
}

using System.Text;
using Chirps.Channels.Subscribing;
using Chirps.Engine.Membership;
using Chirps.Hosting.Http;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The delivery of stored messages to subscribers despite failures of the node, of other subscribers and of the server.</summary>
[Trait(TestServer.Trait, "Iggy")]
public sealed class DurableReadingTests : IAsyncLifetime
{
    private const string Inbox = "chirps.inbox.a";

    private readonly DurableMesh _mesh = new(onTestServer: true);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Unprocessed_messages_are_delivered_again_after_a_restart_and_processed_ones_are_not()
    {
        var first = await StartAsync(_mesh.Options("a"));
        var unread = first.Subscribe("t");
        await SendAsync(first, "t", 0, 100);
        await MeshFixture.Eventually("the messages are queued", () => unread.Messages.Count == 100);
        await first.DisposeAsync();

        var second = await StartAsync(_mesh.Options("a"));
        Assert.Equal(Numbers(0, 100), await DurableMesh.TakeAsync(second.Subscribe("t"), 100));
        await second.DisposeAsync();

        var third = await StartAsync(_mesh.Options("a"));
        await SendAsync(third, "t", 100, 1);
        Assert.Equal(Numbers(100, 1), await DurableMesh.TakeAsync(third.Subscribe("t"), 1));
    }

    [Fact]
    public async Task A_position_that_an_older_version_has_stored_is_used()
    {
        var node = await StartAsync(_mesh.Options("a"));
        await SendAsync(node, "t", 0, 5);
        await _mesh.Link(node).Client!.StoreOffsetAsync(DurableChannels.Reader(MemberId.Parse("a")), _mesh.Link(node).Stream, Inbox, 0, 2);

        Assert.Equal(Numbers(3, 2), await DurableMesh.TakeAsync(node.Subscribe("t"), 2));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Partitions_that_an_operator_adds_are_read_without_a_restart()
    {
        var node = await StartAsync(_mesh.Options("a"));
        var link = _mesh.Link(node);
        var before = await link.PartitionsAsync(DurableChannels.Broadcast);
        var subscription = node.Subscribe("t");

        await link.Client!.CreatePartitionsAsync(link.Stream, DurableChannels.Broadcast, 3);
        await MeshFixture.Eventually("the node knows them", () => !link.IsOutdated(DurableChannels.Broadcast, before + 3));
        foreach (var number in Enumerable.Range(0, 40))
        {
            _ = await node.BroadcastAsync(Encoding.UTF8.GetBytes($"{number}"), Profile.Durable, "t", new SendSettings(OrderingKey: $"{number}"));
        }

        Assert.Equal(Numbers(0, 40).Order(), (await DurableMesh.TakeAsync(subscription, 40)).Order());
    }

    [Fact]
    public async Task A_topic_with_a_blocked_subscriber_does_not_delay_others_and_catches_up_later()
    {
        var options = _mesh.Options("a");
        options.Limits.SubscriberQueue = 8;
        var node = await StartAsync(options);
        var (hanging, other) = (node.Subscribe("hanging"), node.Subscribe("t"));

        await Task.WhenAll(SendAsync(node, "hanging", 0, 50), SendAsync(node, "t", 0, 50));

        Assert.Equal(Numbers(0, 50), await DurableMesh.TakeAsync(other, 50));
        await MeshFixture.Eventually("the lag is what the hanging topic has not processed", () => Metric(node, "chirps_durable_lag_inbox") == 50);
        Assert.Equal(Numbers(0, 50), await DurableMesh.TakeAsync(hanging, 50));
        await MeshFixture.Eventually("nothing is left", () => Metric(node, "chirps_durable_lag_inbox") == 0);
    }

    [Fact]
    public async Task A_message_without_a_subscriber_waits_for_one_even_across_a_restart_and_does_not_delay_others()
    {
        var first = await StartAsync(_mesh.Options("a"));
        var others = first.Subscribe("t");
        await SendAsync(first, "late", 0, 3);
        await SendAsync(first, "later", 0, 3);
        await SendAsync(first, "t", 0, 300);
        Assert.Equal(Numbers(0, 300), await DurableMesh.TakeAsync(others, 300));
        Assert.Equal(0, Metric(first, "chirps_durable_lag_inbox"));
        Assert.Equal(6, Metric(first, "chirps_durable_unclaimed"));

        Assert.Equal(Numbers(0, 3), await DurableMesh.TakeAsync(first.Subscribe("late"), 3));
        await first.DisposeAsync();

        var second = await StartAsync(_mesh.Options("a"));
        var again = second.Subscribe("t");
        Assert.Equal(Numbers(0, 3), await DurableMesh.TakeAsync(second.Subscribe("later"), 3));
        await SendAsync(second, "t", 300, 1);
        Assert.Equal(Numbers(300, 1), await DurableMesh.TakeAsync(again, 1));
    }

    [Fact]
    [Expects(LogEvent.MessagesNeverDisposed)]
    public async Task A_subscriber_that_never_disposes_its_messages_still_gets_new_ones()
    {
        var node = await StartAsync(_mesh.Options("a"));
        var subscription = node.Subscribe("t");
        const int count = (2 * SubscriptionPosition.NeverFinishedMax) + 100;
        await SendAsync(node, "t", 0, count);

        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        for (var number = 0; number < count; number++)
        {
            Assert.Equal($"{number}", Encoding.UTF8.GetString((await subscription.Messages.ReadAsync(timeout.Token)).Payload.Span));
        }

        await MeshFixture.Eventually("the log contains a warning", () => _mesh.Warnings.Count(LogEvent.MessagesNeverDisposed) == 1);
    }

    [Fact]
    public async Task In_a_loop_a_message_counts_as_processed_when_the_next_one_is_requested()
    {
        var first = await StartAsync(_mesh.Options("a"));
        await SendAsync(first, "t", 0, 3);
        await foreach (var message in first.Subscribe("t").ReadAllAsync())
        {
            if (message.Payload.Span.SequenceEqual("1"u8))
            {
                break;
            }
        }

        await first.DisposeAsync();

        var second = await StartAsync(_mesh.Options("a"));
        Assert.Equal(Numbers(1, 2), await DurableMesh.TakeAsync(second.Subscribe("t"), 2));
    }

    [EmbeddedFact]
    [Expects(LogEvent.StoredMessagesDamaged, LogEvent.PartitionGap)]
    public async Task A_damaged_message_is_skipped_and_reported_to_the_subscriber()
    {
        var node = await StartAsync(_mesh.Options("a"));
        for (var number = 0; number < 10; number++)
        {
            await SendAsync(node, "t", 1000 + number, 1);
        }

        StoredFiles.Damage(Path.Combine(_mesh.Directory, "iggy"), "1005");
        var subscription = node.Subscribe("t");

        string[] intact = [.. Numbers(1000, 5), .. Numbers(1006, 4)];
        Assert.Equal(intact, await DurableMesh.TakeAsync(subscription, 9));
        Assert.True(subscription.Gaps.TryRead(out var gap));
        Assert.Equal(new MessageGap(Inbox, 0, 5, 6), gap);
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.PartitionGap));
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.PartitionUnreadable)]
    public async Task No_message_is_skipped_if_a_fault_ends_during_the_search_for_the_end_of_the_damage()
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server);
        var node = await StartAsync(Configured(faulty));
        await SendAsync(node, "t", 0, 5);
        var refusals = 11; // ten polls for ever fewer messages, and the first step of the search
        faulty.Rule = (command, text) => IsOfInbox(command, text) && Interlocked.Decrement(ref refusals) >= 0 ? IggyStatus.InvalidOffset : IggyStatus.Ok;

        Assert.Equal(Numbers(0, 3), await DurableMesh.TakeAsync(node.Subscribe("t"), 3));

        static bool IsOfInbox(IggyCommand command, string text) => command == IggyCommand.PollMessages && text.Contains(Inbox, StringComparison.Ordinal);
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.PartitionUnreadable)]
    public async Task An_unreadable_partition_is_reported_and_does_not_affect_others()
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server);
        var node = await StartAsync(Configured(faulty));
        var subscription = node.Subscribe("t");
        faulty.Unreadable = Inbox;

        await SendAsync(node, "t", 0, 3);
        await node.BroadcastAsync("to all"u8.ToArray(), Profile.Durable, "t");

        Assert.Equal(["to all"], await DurableMesh.TakeAsync(subscription, 1));
        Assert.Equal(new MessageGap(Inbox, 0, 0, 0), await subscription.Gaps.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
        await MeshFixture.Eventually("the lag counts what cannot be read", () => Metric(node, "chirps_durable_lag_inbox") == 3);
        Assert.Contains($"\n+ iggy: partition 0 of channel {Inbox} cannot be read: ", HealthEndpoints.Describe(node.Health()), StringComparison.Ordinal);
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.PartitionUnreadable));

        faulty.Unreadable = null;
        Assert.Equal(Numbers(0, 3), await DurableMesh.TakeAsync(subscription, 3));
        await MeshFixture.Eventually("the node is healthy", () => HealthEndpoints.Describe(node.Health()).Contains("\n+ iggy: ok\n", StringComparison.Ordinal));
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.PartitionWentBack)]
    public async Task New_messages_are_delivered_after_the_server_has_lost_its_newest_ones()
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server);
        var node = await StartAsync(Configured(faulty));
        var subscription = node.Subscribe("t");
        var copy = Path.Combine(_mesh.Directory, "copy");
        await SendAsync(node, "t", 0, 5);
        Assert.Equal(Numbers(0, 5), await DurableMesh.TakeAsync(subscription, 5));
        await RestartAsync(server, node, () => StoredFiles.Copy(server.Options.DataDirectory, copy));
        await SendAsync(node, "t", 5, 4);
        Assert.Equal(Numbers(5, 4), await DurableMesh.TakeAsync(subscription, 4));

        await RestartAsync(server, node, () =>
        {
            Directory.Delete(server.Options.DataDirectory, recursive: true);
            StoredFiles.Copy(copy, server.Options.DataDirectory);
        });
        await SendAsync(node, "t", 9, 7);

        Assert.Equal(Numbers(9, 7), await DurableMesh.TakeAsync(subscription, 7));
        Assert.True(subscription.Gaps.TryRead(out var gap));
        Assert.Equal(new MessageGap(Inbox, 0, 9, 5), gap);
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.PartitionWentBack));
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.ReadMessagesLost)]
    public async Task A_node_that_was_down_while_the_server_lost_messages_gets_the_new_ones()
    {
        await using var server = await ServerKit.StartAsync();
        await using var faulty = new FaultyServer(server);
        var sender = await StartAsync(Configured(faulty, "b"));
        var node = await StartAsync(Configured(faulty, "a", sender));
        await MeshFixture.Eventually("they know each other", () => sender.Membership.Count(MemberStatus.Alive) == 2);
        var copy = Path.Combine(_mesh.Directory, "copy");
        await SendAsync(sender, "t", 0, 5);
        await RestartAsync(server, sender, () => StoredFiles.Copy(server.Options.DataDirectory, copy));
        await SendAsync(sender, "t", 5, 15);
        Assert.Equal(Numbers(0, 20), await DurableMesh.TakeAsync(node.Subscribe("t"), 20));
        await node.DisposeAsync();

        await RestartAsync(server, sender, () =>
        {
            // Restore the older messages, but keep the newer progress of the readers.
            Directory.Delete(Path.Combine(server.Options.DataDirectory, "topics"), recursive: true);
            StoredFiles.Copy(Path.Combine(copy, "topics"), Path.Combine(server.Options.DataDirectory, "topics"));
        });
        await SendAsync(sender, "t", 20, 7);

        var back = await StartAsync(Configured(faulty, "a", sender));
        Assert.Equal(Numbers(20, 7), await DurableMesh.TakeAsync(back.Subscribe("t"), 7));
    }

    [Fact]
    [Expects(LogEvent.PartitionWentBack)]
    public async Task An_inbox_that_another_client_has_deleted_is_created_again_and_read()
    {
        var node = await StartAsync(_mesh.Options("a"));
        var subscription = node.Subscribe("t");
        await SendAsync(node, "t", 0, 5);
        Assert.Equal(Numbers(0, 5), await DurableMesh.TakeAsync(subscription, 5));

        await _mesh.Link(node).Client!.DeleteTopicAsync(_mesh.Link(node).Stream, Inbox);
        await SendAsync(node, "t", 5, 3);

        Assert.Equal(Numbers(5, 3), await DurableMesh.TakeAsync(subscription, 3));
        Assert.True(subscription.Gaps.TryRead(out var gap));
        Assert.Equal(new MessageGap(Inbox, 0, 5, 0), gap);
    }

    [EmbeddedFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    public async Task Messages_of_other_programs_arrive_without_waiting_for_the_poll_interval()
    {
        await using var server = await ServerKit.StartAsync();
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = $"iggy://iggy:{ServerKit.Password}@127.0.0.1:{server.Server.LocalEndPoint.Port}?dialect=vsr";
        options.Backends.Iggy.PollInterval = TimeSpan.FromHours(1);
        var node = await StartAsync(options);
        var subscription = node.Subscribe("t");
        await SendAsync(node, "t", 0, 1);
        Assert.Equal(Numbers(0, 1), await DurableMesh.TakeAsync(subscription, 1));

        var message = DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), MemberId.Parse("b"), "t", default, MemberId.Parse("a")), "from elsewhere"u8.ToArray());
        await server.Connect().SendAsync("chirps", Inbox, Partitioning.To(0), message);

        Assert.Equal(["from elsewhere"], await DurableMesh.TakeAsync(subscription, 1));
    }

    private MeshOptions Configured(FaultyServer server, string name = "a", params MeshNode[] seeds)
    {
        var options = _mesh.Options(name, seeds);
        options.Backends.Iggy.Url = server.Url;
        return options;
    }

    private async Task<MeshNode> StartAsync(MeshOptions options)
    {
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        return node;
    }

    /// <summary>Restarts the server once the sender has noticed its end. A message written to the closed connection would have an unknown outcome.</summary>
    private Task RestartAsync(ServerKit server, MeshNode sender, Action meanwhile) => server.RestartAsync(() =>
    {
        Assert.True(SpinWait.SpinUntil(() => !_mesh.Link(sender).IsConnected, MeshFixture.WaitTimeout));
        meanwhile();
    });

    /// <summary>Sends numbers to the node "a". The deadline is long enough for a restart of the server.</summary>
    private static async Task SendAsync(MeshNode node, string topic, int first, int count)
    {
        var results = await Task.WhenAll(Numbers(first, count).Select(number =>
            node.SendAsync(MemberId.Parse("a"), Encoding.UTF8.GetBytes(number), Profile.Durable, topic, new SendSettings(MeshFixture.WaitTimeout)).AsTask()));
        Assert.All(results, result => Assert.Contains(result.Outcome, new[] { Outcome.Persisted, Outcome.Queued }));
    }

    private static string[] Numbers(int first, int count) => [.. Enumerable.Range(first, count).Select(number => $"{number}")];

    private static long Metric(MeshNode node, string name)
        => long.Parse(
            node.Metrics.ToPrometheusText().Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[(name.Length + 1)..],
            System.Globalization.CultureInfo.InvariantCulture);
}

using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Node;
using Xunit.Abstractions;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Nodes whose store is the imitation of a cluster of Iggy 0.10. Their URL names only server 0.</summary>
[Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)] // the servers stop before the nodes
public sealed class IggyClusterTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly DurableMesh _mesh = new();
    private ImitatedCluster? _cluster;

    private ImitatedCluster Cluster => _cluster!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        await (_cluster?.DisposeAsync().AsTask() ?? Task.CompletedTask);
    }

    /// <summary>The node stores offsets in the partitions that it writes, and a partition takes one write of a client at a time.</summary>
    [IndependentServerFact]
    [Trait("Group", "processes")]
    public Task In_a_healthy_cluster_no_send_is_refused_and_nothing_is_logged() => SendWhileHealthyAsync("spread", 300);

    /// <summary>The same as with a single server of 0.10.</summary>
    [IndependentServerFact]
    [Trait("Group", "faults")]
    public Task With_all_primaries_on_one_server_none_of_1500_messages_is_queued() => SendWhileHealthyAsync("leader", 1500);

    [IndependentServerFact]
    [Expects(LogEvent.PartitionUnreadable)]
    [Trait("Group", "processes")]
    public async Task Subscribers_get_each_message_once_and_in_order_while_primaries_and_the_leader_change()
    {
        var node = await StartAsync("--election", "0.5", "--change", "0.05");
        using var subscription = node.Subscribe("t");
        var expected = new List<string>();

        foreach (var change in new[] { "move * * 1", "leader 2", "move * * 0", "stop 0", "resume 0", "rebalance", "leader 0" })
        {
            await Cluster.RunAsync(change);
            var outcomes = await BroadcastAsync(node, "key", 10, expected.Count);
            Assert.All(outcomes, static outcome => Assert.True(outcome is Outcome.Persisted or Outcome.Queued, $"{outcome}"));
            expected.AddRange(Enumerable.Range(expected.Count, 10).Select(static number => $"key {number}"));
        }

        Assert.Equal(expected, await DurableMesh.TakeAsync(subscription, expected.Count));
        Assert.Equal(expected, await Cluster.StoredAsync(DurableChannels.Broadcast));
        Assert.Equal(0, _mesh.Warnings.Count(LogEvent.PartitionWentBack));
    }

    [IndependentServerFact]
    [Expects(LogEvent.PartitionUnreadable, LogEvent.DurableHeldUp)]
    [Trait("Group", "processes")]
    public async Task The_status_names_the_servers_that_are_missing_from_the_majority()
    {
        var node = await StartAsync();
        await PublishAsync(node, "orders", "before");

        await Cluster.RunAsync("stop 1");
        await Cluster.RunAsync("stop 2");

        await MeshFixture.Eventually(
            "the status says it",
            () => _mesh.Channels(node).Status.Problem?.Contains("the majority of the Iggy cluster is missing: 2 of its 3 servers", StringComparison.Ordinal) == true);
        Assert.DoesNotContain($":{Cluster.Port}", _mesh.Channels(node).Status.Problem, StringComparison.Ordinal);
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task A_node_that_restarts_while_its_configured_server_is_down_finds_the_others()
    {
        var node = await StartAsync("--election", "0");
        await node.DisposeAsync();
        await Cluster.RunAsync("stop 0");

        node = await StartNodeAsync();

        await PublishAsync(node, "orders", "after");
        await MeshFixture.Eventually("the message is stored", async () => await Cluster.StoredAsync("orders") is ["after"]);
    }

    [IndependentServerFact]
    [Expects(LogEvent.PartitionUnreadable)]
    [Trait("Group", "processes")]
    public async Task Messages_to_a_partition_without_its_primary_wait_and_are_reported_while_others_are_stored()
    {
        _cluster = await ImitatedCluster.StartAsync();
        var node = await StartNodeAsync(static iggy => (iggy.Copies, iggy.Partitions) = (1, 1));
        await PublishAsync(node, "one", "before");
        await PublishAsync(node, "two", "before");
        var (away, other) = (await Cluster.PrimariesAsync("one"), await Cluster.PrimariesAsync("two"));
        Assert.NotEqual(away, other);
        await Cluster.RunAsync($"stop {away[0]}");
        await MeshFixture.Eventually("the loss is noticed", () => _mesh.Warnings.Count(LogEvent.ServerConnectionLost) > 0);

        Assert.Equal(Outcome.Queued, await PublishAsync(node, "one", "waits"));
        await PublishAsync(node, "two", "passes");

        await MeshFixture.Eventually("the other channel is written", async () => await Cluster.StoredAsync("two") is ["before", "passes"]);
        await MeshFixture.Eventually("the reason is shown", () => _mesh.Channels(node).Status.Problem?.Contains("channel one", StringComparison.Ordinal) == true);
        await Cluster.RunAsync($"resume {away[0]}");
        await MeshFixture.Eventually("it has followed", () => _mesh.Channels(node).Status is { Problem: null, Outbox.Messages: 0 });
        Assert.Equal(["before", "waits"], await Cluster.StoredAsync("one"));
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task New_channels_get_the_configured_number_of_copies()
    {
        _cluster = await ImitatedCluster.StartAsync();
        var node = await StartNodeAsync(static iggy => iggy.Copies = 2);

        var link = _mesh.Link(node);
        var options = (await link.Client!.GetTopicAsync(link.Stream, DurableChannels.Broadcast))!.Topic.Settings.Options.ToArray();

        Assert.True(UserHeaders.TryFind(options, "replication_factor"u8, out var copies));
        Assert.Equal([2, 0, 0, 0], copies.Value.ToArray());
        Assert.True(ChannelMaker.IsSafe(options));
    }

    [IndependentServerFact]
    [Expects(LogEvent.ServerLimitReached)]
    [Trait("Group", "processes")]
    public async Task Messages_wait_while_the_stream_has_too_many_topics()
    {
        var node = await StartAsync("--topics-max", "3");
        await PublishAsync(node, "old", "x");

        Assert.Equal(Outcome.Queued, await PublishAsync(node, "new", "waits"));
        await MeshFixture.Eventually("the reason is shown", () => _mesh.Channels(node).Status.Problem?.Contains("TooManyTopics (2021)", StringComparison.Ordinal) == true);
        await _mesh.Channels(node).DeleteAsync("old");

        await MeshFixture.Eventually("the message is stored", async () => await Cluster.StoredAsync("new") is ["waits"]);
        Assert.Equal(1, _mesh.Warnings.Count(LogEvent.ServerLimitReached));
    }

    [IndependentServerFact]
    [Expects(LogEvent.OutboxMessageRejected)]
    [Trait("Group", "processes")]
    public async Task A_queued_message_that_the_server_rejects_for_good_is_kept_in_a_file()
    {
        var node = await StartAsync();
        await Cluster.RunAsync("fail 101 4022");
        await Cluster.RunAsync("fail 101 10006"); // the last one comes first

        var receipt = await _mesh.Channels(node).PublishAsync("orders", "large"u8.ToArray(), new PublishSettings(Key: "k"));
        await MeshFixture.Eventually("it has left the outbox", () => _mesh.Channels(node).Status.Outbox is { Messages: 0, Refused: 1 });

        var path = Assert.Single(Directory.GetFiles(_mesh.Channels(node).Status.Outbox.RefusedDirectory!));
        var kept = JsonElement.Parse(await File.ReadAllTextAsync(path));
        Assert.Equal(Outcome.Queued, receipt.Outcome);
        Assert.Equal(("orders", "k", receipt.MessageId), (kept.GetProperty("channel").GetString(), kept.GetProperty("key").GetString(), kept.GetProperty("messageId").GetGuid()));
        Assert.Equal("large"u8.ToArray(), kept.GetProperty("base64").GetBytesFromBase64());
        Assert.Contains(_mesh.Warnings.Texts, text => text.Contains(path, StringComparison.Ordinal));
    }

    [IndependentServerFact]
    [Trait("Group", "processes")]
    public async Task A_replay_ends_with_the_newest_message_although_the_leader_has_not_counted_it()
    {
        var node = await StartAsync("--lag", "600", "--change", "0");
        await PublishAsync(node, "orders", "first");
        await Cluster.RunAsync("move orders * 1");
        await PublishAsync(node, "orders", "newest");

        var items = await (await _mesh.Channels(node).ReplayAsync("orders", new ReplaySettings())).ToArrayAsync();

        Assert.Equal(["first", "newest"], items.Select(static item => Encoding.UTF8.GetString(item.Payload)));
    }

    [IndependentServerFact]
    [Expects(LogEvent.PartitionUnreadable)]
    [Trait("Group", "processes")]
    public async Task An_unknown_error_of_a_poll_skips_no_message()
    {
        var node = await StartAsync();
        await PublishAsync(node, "orders", "first");
        await PublishAsync(node, "orders", "second");
        var (link, partition) = (_mesh.Link(node), DurableChannels.PartitionOf("orders", "orders", 4));
        var history = new ReadHistory("orders", partition);
        await link.Store!.CheckAsync(history, CancellationToken.None);
        await Cluster.RunAsync("fail 100 4190");

        var failure = await Assert.ThrowsAsync<StoreException>(() => link.Store.ReadAsync(history, 0, 1, null, CancellationToken.None));

        Assert.Equal(StoreFault.Unreadable, failure.Fault);
    }

    /// <summary>The imitation replaces a server after 5 s, and its view change takes 0.2 s.</summary>
    [IndependentServerFact]
    [Trait("Group", "faults")]
    public Task Messages_flow_again_within_two_seconds_after_a_frozen_leader_was_replaced() => FailOverAsync("freeze 0");

    [IndependentServerFact]
    [Trait("Group", "faults")]
    public Task Messages_flow_again_within_two_seconds_after_a_stopped_leader_was_replaced() => FailOverAsync("stop 0");

    private static async Task<Outcome[]> BroadcastAsync(MeshNode node, string key, int count, int first = 0)
    {
        var outcomes = new Outcome[count];
        for (var index = 0; index < count; index++)
        {
            var settings = new SendSettings(MeshFixture.WaitTimeout, OrderingKey: key);
            outcomes[index] = (await node.BroadcastAsync(Encoding.UTF8.GetBytes($"{key} {first + index}"), Profile.Durable, "t", settings)).Stored!.Value.Outcome;
        }

        return outcomes;
    }

    private async Task SendWhileHealthyAsync(string primaries, int count)
    {
        var node = await StartAsync("--primaries", primaries);
        using var subscription = node.Subscribe("t");
        var reading = DurableMesh.TakeAsync(subscription, count);

        var outcomes = await Task.WhenAll(Enumerable.Range(0, 3).Select(key => BroadcastAsync(node, $"k{key}", count / 3)));
        await reading;

        Assert.Equal([Outcome.Persisted], outcomes.SelectMany(static some => some).Distinct());
        Assert.Equal(0, await Cluster.AnswersAsync(101, 58));
        Assert.NotEqual(0, await Cluster.AnswersAsync(121, 0));
        Assert.Empty(_mesh.Warnings.Texts);
        Assert.Null(_mesh.Channels(node).Status.Caveat);
    }

    private async Task FailOverAsync(string fault)
    {
        var node = await StartAsync("--primaries", "leader");
        using var subscription = node.Subscribe("t");
        await BroadcastAsync(node, "key", 1);
        await DurableMesh.TakeAsync(subscription, 1);

        await Cluster.RunAsync(fault);
        var clock = Stopwatch.StartNew();
        var outcomes = await BroadcastAsync(node, "key", 2, first: 1);
        var received = await DurableMesh.TakeAsync(subscription, 2);
        var time = clock.Elapsed;

        output.WriteLine($"{fault}: {string.Join(", ", outcomes)}; received after {time.TotalSeconds:F2} s");
        Assert.Equal(["key 1", "key 2"], received);
        Assert.Equal(["key 0", "key 1", "key 2"], await Cluster.StoredAsync(DurableChannels.Broadcast));
        Assert.InRange(time.TotalSeconds, 4, 5.2 + 2);
    }

    private async Task<Outcome> PublishAsync(MeshNode node, string channel, string text)
        => (await _mesh.Channels(node).PublishAsync(channel, Encoding.UTF8.GetBytes(text), new PublishSettings(Deadline: MeshFixture.WaitTimeout))).Outcome;

    private async Task<MeshNode> StartAsync(params string[] settings)
    {
        _cluster = await ImitatedCluster.StartAsync(settings);
        return await StartNodeAsync();
    }

    private async Task<MeshNode> StartNodeAsync(Action<IggyOptions>? change = null)
    {
        var options = _mesh.Options("a");
        options.Backends.Iggy.Url = Cluster.Url;
        change?.Invoke(options.Backends.Iggy);
        var node = await _mesh.StartAsync(options);
        await _mesh.ReachesServer(node);
        return node;
    }
}

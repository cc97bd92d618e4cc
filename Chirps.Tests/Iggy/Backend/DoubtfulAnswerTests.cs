using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Tests.Iggy.Client;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Servers that refuse for a moment, hide a failed read, stay behind or do not answer, as Iggy 0.9.0-edge.5 does.</summary>
[Trait("Group", "processes")]
public sealed class DoubtfulAnswerTests : IAsyncLifetime
{
    private const string OneServer = "--release 0.9-edge --servers 1";
    private const string Stream = ImitatedMesh.Stream;

    private readonly ImitatedMesh _mesh = new();
    private readonly ReadHistory _history = new("orders", 0);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [IndependentServerTheory]
    [InlineData(OneServer)]
    [InlineData("--release 0.9-edge")]
    [InlineData("--release 0.10 --servers 1")]
    public async Task A_passing_refusal_reaches_no_caller_and_each_request_takes_effect_once(string servers)
    {
        await using var cluster = await ImitatedCluster.StartAsync(["--busy", "2", .. servers.Split(' ')]);
        await using var client = new IggyClient(cluster.Options);
        await client.CreateStreamAsync("s");

        await Task.WhenAll(Enumerable.Range(0, 4).Select(number => client.CreateTopicAsync("s", $"t{number}", 1).AsTask()));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(number => client.SendAsync("s", "t0", Partitioning.To(0), ServerKit.Message(number)).AsTask()));
        await cluster.RunAsync("fail 121 57");
        await client.StoreOffsetAsync(IggyConsumer.Of("reader"), "s", "t0", 0, 2);
        await client.DeleteTopicAsync("s", "t1");

        Assert.Equal(["0", "1", "2"], await cluster.StoredAsync("t0"));
    }

    [IndependentServerTheory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task Failed_reads_do_not_set_a_reader_back(int count)
    {
        await _mesh.StartAsync(OneServer);
        await ReadAllAsync(count);

        await _mesh.Cluster.RunAsync("blank orders 2");

        Assert.Equal(new PartitionAnswer(null, (ulong)count), await PollAsync((ulong)count));
    }

    [IndependentServerTheory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_reader_does_not_skip_a_stored_message_that_polls_leave_out(int offset)
    {
        await _mesh.StartAsync(OneServer);
        await ReadAllAsync(5);

        await _mesh.Cluster.RunAsync($"omit orders {offset} 2");
        using var polled = (await PollAsync(0)).Messages!;
        Assert.Equal(5, polled.Count);

        await _mesh.Cluster.RunAsync($"omit orders {offset} 1000000");
        await Assert.ThrowsAsync<StoreException>(() => PollAsync(0));
    }

    [IndependentServerFact]
    public async Task An_empty_answer_with_the_right_end_does_not_prove_that_a_counted_message_is_gone()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(3);

        await _mesh.Cluster.RunAsync("omit orders 2 2");
        Assert.Equal(2ul, (await _mesh.Store.FindOneAsync("orders", 0, Seek.Newest, default))?.Offset);

        await _mesh.Cluster.RunAsync("omit orders 2 1000000");
        var doubt = await Assert.ThrowsAsync<StoreException>(() => _mesh.Store.FindOneAsync("orders", 0, Seek.Offset(2), default));
        Assert.StartsWith($"The server at 127.0.0.1:{_mesh.Cluster.Port} counts messages from offset 2 to 2 in partition 0", doubt.Message, StringComparison.Ordinal);
    }

    [IndependentServerFact]
    public async Task A_search_by_time_is_not_empty_because_one_poll_left_out_its_message()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(3);
        var anyTime = PollingStrategy.FromTime(DateTimeOffset.UnixEpoch.AddDays(1));

        await _mesh.Cluster.RunAsync("omit orders 0 1");

        using var polled = await _mesh.Client.PollConfirmedAsync(Stream, "orders", 0, anyTime, 1, default);
        Assert.Equal(1, polled.Count);
    }

    [IndependentServerFact]
    public async Task A_held_poll_that_ends_in_a_replaced_partition_skips_none_of_its_messages()
    {
        await _mesh.StartAsync("--release 0.10");
        await ReadAllAsync(3);
        await _mesh.Channels.EmptyAsync("orders");
        await _mesh.PublishAsync(5);

        var held = await _mesh.Client.PollAsync(IggyConsumer.Of("reader"), Stream, "orders", 0, PollingStrategy.FromOffset(3), 100, false);

        Assert.Equal(PartitionAnswer.Restart(0), await _mesh.Store.ReadAsync(_history, 3, 100, held, default));
    }

    [IndependentServerFact]
    public async Task A_deletion_that_loses_against_another_one_reports_an_unknown_channel()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(1);

        await _mesh.Cluster.RunAsync($"fail 303 {(int)IggyStatus.TopicNotFound}");

        Assert.Equal(ChannelFault.UnknownChannel, (await Assert.ThrowsAsync<ChannelException>(async () => await _mesh.Channels.DeleteAsync("orders"))).Fault);
    }

    [IndependentServerFact]
    public async Task A_failed_read_of_an_offset_is_not_taken_for_a_new_reader()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(3);
        await _mesh.Store.StoreProgressAsync("orders", 0, "reader", 2, default);

        await _mesh.Cluster.RunAsync("blank orders 1 120");

        Assert.Equal(2ul, await _mesh.Store.LoadProgressAsync("orders", 0, "reader", default));
    }

    [IndependentServerTheory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task A_replay_outlasts_a_few_failed_reads_and_throws_if_they_go_on(int count)
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.PublishAsync(count);

        await _mesh.Cluster.RunAsync("blank orders 2");
        Assert.Equal(count, (await _mesh.ReplayAsync()).Length);

        var started = await _mesh.Channels.ReplayAsync("orders", new ReplaySettings());
        await _mesh.Cluster.RunAsync("blank orders 1000000");
        await Assert.ThrowsAsync<ChannelException>(() => started.ToArrayAsync().AsTask());
    }

    [IndependentServerTheory]
    [InlineData("0.9-edge", 0)]
    [InlineData("0.9-edge", 2)]
    [InlineData("0.9", 2)]
    [InlineData("0.10", 2)]
    public async Task A_replay_reaches_the_end_of_the_primary_although_the_leader_stays_behind(string release, int before)
    {
        await _mesh.StartAsync($"--release {release} --primaries leader");
        await _mesh.Backend.Link.PartitionsAsync("orders");
        await _mesh.PublishAsync(before);
        await _mesh.Cluster.RunAsync("behind 0");
        await _mesh.PublishAsync(3);

        await _mesh.Cluster.RunAsync("move orders * 2");

        Assert.Equal(before + 3, (await _mesh.ReplayAsync()).Count(static item => item.Gap is null));
    }

    [IndependentServerFact]
    public async Task A_reader_leaves_a_backup_that_stays_behind_and_keeps_its_position()
    {
        await _mesh.StartAsync("--release 0.9-edge");
        await _mesh.PublishAsync(2);
        await _mesh.Cluster.RunAsync("behind 0");
        await ReadAllAsync(3);

        await _mesh.Cluster.RunAsync("move orders * 2");

        Assert.Equal(new PartitionAnswer(null, 5), await PollAsync(5));
    }

    [IndependentServerFact]
    public async Task A_feed_gets_messages_that_the_leader_never_counts()
    {
        await _mesh.StartAsync("--release 0.9-edge --lag 0");
        await _mesh.PublishAsync(1);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await using var feed = new ChannelFeed(new IggyLink(_mesh.Backend.Link), "orders", new ChannelStart(), new ChannelFeedOptions());
        await feed.TakeAsync(timeout.Token);

        await _mesh.Cluster.RunAsync("behind 0");
        await _mesh.Cluster.RunAsync("move orders * 2");
        await _mesh.PublishAsync(1);

        Assert.Equal(1ul, (await feed.TakeAsync(timeout.Token)).Offset);
    }

    [IndependentServerFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.DurableHeldUp)]
    public async Task Without_a_primary_the_end_of_a_backup_is_not_believed()
    {
        await _mesh.StartAsync("--release 0.9-edge --election 3600");
        await _mesh.PublishAsync(2);

        await _mesh.Cluster.RunAsync("stop 0");

        await Assert.ThrowsAsync<StoreException>(() => _mesh.Store.WithTimeout(TimeSpan.FromMilliseconds(500)).DescribeAsync("orders", ExactEnds.All, default));
    }

    [IndependentServerFact]
    public async Task A_reader_goes_back_at_once_when_a_channel_of_a_cluster_is_emptied()
    {
        await _mesh.StartAsync("--release 0.9-edge");
        await ReadAllAsync(3);

        await _mesh.Channels.EmptyAsync("orders");

        Assert.Equal(PartitionAnswer.Restart(0), await PollAsync(3));
    }

    [IndependentServerFact]
    [Expects(LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.DurableHeldUp)]
    public async Task An_outbox_that_does_not_move_is_a_problem_until_it_does()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.Cluster.RunAsync("stop 0");
        await MeshFixture.Eventually("the loss is noticed", () => !_mesh.Channels.Status.IsConnected);
        Assert.Equal(Outcome.Queued, (await _mesh.Channels.PublishAsync("orders", "x"u8.ToArray())).Outcome);

        await _mesh.Cluster.RunAsync("mute on");
        await _mesh.Cluster.RunAsync("resume 0");
        await MeshFixture.Eventually("the status says it", () => _mesh.Channels.Status.Problem?.Contains("the outbox does not move", StringComparison.Ordinal) == true);

        await _mesh.Cluster.RunAsync("mute off");
        await _mesh.Cluster.RunAsync("stop 0");
        await _mesh.Cluster.RunAsync("resume 0");
        await MeshFixture.Eventually("the problem has ended", () => _mesh.Channels.Status is { Problem: null, Outbox.Messages: 0 });
    }

    [IndependentServerFact]
    public async Task A_dead_letter_that_was_stored_twice_is_resent_once()
    {
        await _mesh.StartAsync(OneServer);
        await _mesh.Backend.Link.PartitionsAsync("orders");
        await _mesh.Store.RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "billing"), default);
        await _mesh.Store.RegisterAsync("orders", new ReaderRecord(ReaderKind.Group, "shipping"), default);
        var dead = new DeadLetterHeaders("refused", "orders", 0, 7, "billing") { Consumer = "a" };
        var header = new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "orders", default) { Dead = dead };
        await StoreAsync(header);
        await StoreAsync(header);
        await StoreAsync(header with { Dead = dead with { Subscription = "shipping" } });

        var first = await _mesh.Channels.ResendAsync("orders.dead");
        await StoreAsync(header);

        Assert.Equal((2, 0), (first, await _mesh.Channels.ResendAsync("orders.dead")));

        async Task StoreAsync(DurableHeader letter) => Assert.Equal(Outcome.Persisted, (await _mesh.Backend.StoreAsync("orders.dead", letter, "x"u8.ToArray())).Outcome);
    }

    /// <summary>Publishes messages, and reads the partition to its end.</summary>
    private async Task ReadAllAsync(int count)
    {
        await _mesh.PublishAsync(count);
        await _mesh.Store.CheckAsync(_history, default);
        (await PollAsync(0)).Messages!.Dispose();
    }

    private Task<PartitionAnswer> PollAsync(ulong from) => _mesh.Store.ReadAsync(_history, from, 100, null, default);
}

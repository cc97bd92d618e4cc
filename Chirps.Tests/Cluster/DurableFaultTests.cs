using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

[Trait(TestServer.Trait, "Iggy")]
[Trait("Group", "waits")]
public sealed class DurableFaultTests
{
    private const int Small = 4096;

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_message_that_one_subscriber_rejects_becomes_a_dead_letter_and_all_others_reach_both()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var heard = await cluster.SubscribeAsync(null, poison: number => number == 3);
        var other = await cluster.SubscribeAsync(null);

        await cluster.PublishAsync(0, 6);

        await heard.Until(5);
        await other.Until(6);
        Assert.Equal([0, 1, 2, 4, 5], heard.Numbers);
        Assert.Equal([0, 1, 2, 3, 4, 5], other.Numbers);
        Assert.Equal(3, heard.Refused);
        _ = Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(heard.Errors));
        Assert.Empty(other.Errors);
    }

    [Fact]
    [Expects(LogEvent.DeadLetterNotStored, LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_subscription_waits_and_is_reported_while_its_dead_letter_cannot_be_stored()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var health = ServerSource.ServicesOf(cluster.Server).Health;
        cluster.Server.Refused = DurableCluster.Channel + ChirpsStreams.DeadLetterSuffix;
        var heard = await cluster.SubscribeAsync(DurableToken.Resume("shop"), poison: static number => number == 0);

        await cluster.PublishAsync(0, 2);

        await Expect.Eventually(() => health.Text?.StartsWith("a dead letter of orders cannot be stored", StringComparison.Ordinal) == true, "it is reported");
        Assert.Empty(heard.Numbers);
        cluster.Server.Refused = null;
        await heard.Until(1);
        Assert.Equal((1, 1L, null), (Assert.Single(heard.Numbers), cluster.Metrics.DeadLetters, health.Text));
    }

    [Fact]
    [Expects("Orleans.Streams")]
    public async Task A_handler_that_fails_occasionally_gets_each_message_once()
    {
        await using var cluster = await DurableCluster.StartAsync();
        await cluster.PublishAsync(0, 1000);
        var failed = new HashSet<int>();

        var heard = await cluster.SubscribeAsync(DurableToken.Beginning, poison: number => number % 100 == 99 && failed.Add(number), inSilo: true);

        await heard.Until(1000);
        Assert.Equal(Enumerable.Range(0, 1000), heard.Numbers);
        Assert.Equal(10, heard.Refused);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_batch_subscriber_misses_only_the_message_that_it_rejects()
    {
        await using var cluster = await DurableCluster.StartAsync();
        await cluster.PublishAsync(0, 500);
        var heard = new DurableBatchObserver(static number => number == 300);

        _ = await cluster.SiloStream().SubscribeAsync(heard, DurableToken.Beginning);

        await Expect.Eventually(() => heard.Numbers.Length == 499, "all other messages are handled");
        Assert.Equal(Enumerable.Range(0, 500).Where(static number => number != 300), heard.Numbers);
        Assert.True(heard.LongestBatch > 1);
        var dead = await cluster.SubscribeAsync(DurableToken.Beginning, channel: DurableCluster.Channel + ChirpsStreams.DeadLetterSuffix);
        await dead.Until(1);
        Assert.Equal([300], dead.Numbers);
    }

    [Fact]
    [Expects("Orleans.Streams")]
    public async Task A_message_is_not_given_up_while_deliveries_to_a_client_time_out()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var attempts = 0;
        var client = await cluster.SubscribeAsync(DurableToken.Resume("shop"), poison: _ => ++attempts <= 10);

        // Orleans has read this option at its start. From now on, only Chirps uses it, and counts every failed delivery as a timeout.
        cluster.Silo.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout = TimeSpan.FromTicks(1);
        await cluster.PublishAsync(0, 2);
        await client.Until(2);

        Assert.Equal([0, 1], client.Numbers);
        Assert.Equal(0, cluster.Metrics.DeadLetters);
    }

    [Fact]
    [Expects("Orleans")]
    public async Task A_reader_in_a_client_misses_nothing_when_it_unsubscribes_during_deliveries()
    {
        await using var cluster = await DurableCluster.StartAsync(triesMax: int.MaxValue);
        var unsubscribed = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        DurableObserver first = null!;
        first = await cluster.SubscribeAsync(DurableToken.Resume("shop"), poison: number => number == 5 && !unsubscribed.TrySetResult(first.Handle!.UnsubscribeAsync()));
        await cluster.PublishAsync(0, 100);
        await await unsubscribed.Task.WaitAsync(MeshFixture.WaitTimeout);
        await cluster.RestartSiloAsync(); // stores the progress

        var second = await cluster.SubscribeAsync(DurableToken.Resume("shop"));
        await second.Until(static numbers => numbers.Contains(99));

        Assert.Equal(Enumerable.Range(0, 100), first.Numbers.Union(second.Numbers));
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_dead_letter_says_where_it_comes_from_and_why()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var heard = await cluster.SubscribeAsync(null, poison: number => number == 3, inSilo: true);
        await cluster.PublishAsync(0, 5);
        await heard.Until(4);

        var dead = await cluster.SubscribeAsync(DurableToken.Beginning, channel: DurableCluster.Channel + ChirpsStreams.DeadLetterSuffix);

        await dead.Until(1);
        Assert.Equal([3], dead.Numbers);
        var letter = dead.Entries.First().Dead;
        Assert.Equal(("refused", DurableCluster.Channel, 0, 3UL), (letter!.Reason, letter.Channel, letter.Partition, letter.Offset));
        Assert.Equal($"{heard.Handle!.HandleId}", letter.Subscription);
        Assert.Equal(1, cluster.Metrics.DeadLetters);
    }

    [Fact]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task Each_subscription_that_rejects_a_message_gets_its_own_dead_letter()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var one = await cluster.SubscribeAsync(null, poison: number => number == 1);
        var two = await cluster.SubscribeAsync(null, poison: number => number == 1);
        await cluster.PublishAsync(0, 3);
        await one.Until(2);
        await two.Until(2);

        var dead = await cluster.SubscribeAsync(DurableToken.Beginning, channel: DurableCluster.Channel + ChirpsStreams.DeadLetterSuffix);

        await dead.Until(2);
        Assert.Equal([1, 1], dead.Numbers);
        Assert.Equal(2, dead.Entries.Select(entry => entry.Dead!.Subscription).Distinct().Count());
    }

    [EmbeddedFact]
    [Expects("Orleans.Streams.StreamConsumerExtension.103403")] // the implicit subscriber can get the gap before its first message
    public async Task A_purged_offset_gives_a_gap_with_the_retained_range_and_reading_continues()
    {
        await using var cluster = await DurableCluster.StartAsync();
        await cluster.PublishAsync(0, 10);
        await cluster.Kit.Connect().PurgeTopicAsync("s", DurableCluster.Channel);
        await cluster.PublishAsync(100, 3);

        var heard = await cluster.SubscribeAsync(DurableToken.At(5));

        await heard.Until(3);
        Assert.Equal([100, 101, 102], heard.Numbers);
        var gap = Assert.IsType<DurableGapException>(Assert.Single(heard.Errors));
        Assert.Equal((0, 5UL), (gap.Partition, gap.Wanted));
        Assert.Equal(gap.First, heard.Entries.First().Offset);
        Assert.Equal(0, cluster.Metrics.DeadLetters);
    }

    [EmbeddedFact]
    [Expects(LogEvent.StoredMessagesDamaged)]
    public async Task A_damaged_message_is_a_gap_and_the_others_are_delivered()
    {
        await using var cluster = await DurableCluster.StartAsync();
        foreach (var number in Enumerable.Range(1000, 5))
        {
            await cluster.PublishAsync(number, 1);
        }

        StoredFiles.Damage(cluster.Kit.Options.DataDirectory, "1002");

        var heard = await cluster.SubscribeAsync(DurableToken.Beginning);

        await heard.Until(4);
        Assert.Equal([1000, 1001, 1003, 1004], heard.Numbers);
        var gap = Assert.IsType<DurableGapException>(Assert.Single(heard.Errors));
        Assert.Equal((2UL, 3UL, 5UL), (gap.Wanted, gap.First, gap.End));
    }

    [EmbeddedFact]
    [Expects("Orleans.Streams.StreamConsumerExtension.103403")] // the implicit subscriber can get the gap before its first message
    public async Task Expired_messages_give_a_gap_after_a_rewind_to_them_but_not_at_the_oldest_message()
    {
        await using var cluster = await DurableCluster.StartAsync(server: options => options with { SegmentBytes = Small });
        await PublishSegmentsAsync(cluster, 0, 60);
        var first = await cluster.SubscribeAsync(DurableToken.Beginning);
        await first.Until(60);
        await cluster.Kit.Connect().DeleteSegmentsAsync("s", DurableCluster.Channel, 0, 1);

        var oldest = await cluster.SubscribeAsync(DurableToken.Beginning);
        var rewound = await cluster.SubscribeAsync((DurableToken)first.Tokens.ElementAt(2));

        await oldest.Until(numbers => numbers.Contains(59));
        await rewound.Until(numbers => numbers.Contains(59));
        Assert.NotEqual(0, oldest.Numbers[0]);
        Assert.Empty(oldest.Errors);
        var gap = Assert.IsType<DurableGapException>(Assert.Single(rewound.Errors));
        Assert.Equal((2UL, (ulong)oldest.Numbers[0], 60UL), (gap.Wanted, gap.First, gap.End));
        Assert.Equal(oldest.Numbers, rewound.Numbers);
    }

    [EmbeddedFact]
    public async Task The_place_behind_a_gap_is_stored_until_its_channel_is_emptied()
    {
        await using var cluster = await DurableCluster.StartAsync(server: options => options with { SegmentBytes = Small });
        var store = new IggyStore(cluster.Kit.ConnectEmbedded(), "s");
        await PublishSegmentsAsync(cluster, 0, 60);
        await store.Client.DeleteSegmentsAsync("s", DurableCluster.Channel, 0, 1);
        await using var feed = new ChannelFeed(cluster.Server, DurableCluster.Channel, new ChannelStart { Positions = [0] }, new ChannelFeedOptions());
        var gap = await feed.TakeAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(gap.Gap!.Value.First, await StoreAsync());
        await store.EmptyAsync(DurableCluster.Channel, default);
        await PublishSegmentsAsync(cluster, 0, 60);
        Assert.Null(await StoreAsync());

        async Task<ulong?> StoreAsync()
        {
            await gap.ToPlace()[0].StoreAsync(store, DurableCluster.Channel, 0, "audit", default);
            return await store.LoadProgressAsync(DurableCluster.Channel, 0, "audit", default);
        }
    }

    [EmbeddedFact]
    [Expects("Orleans.Streams")]
    public async Task Rewinding_gives_no_gap_in_a_partition_whose_old_messages_were_gone_before_the_reader_began()
    {
        await using var cluster = await DurableCluster.StartAsync(partitions: 2, server: options => options with { SegmentBytes = Small });
        await PublishSegmentsAsync(cluster, 0, 60);
        var busy = await BusyPartitionAsync(cluster);
        await cluster.Kit.Connect().DeleteSegmentsAsync("s", DurableCluster.Channel, (uint)busy, 1);
        await cluster.PublishAsync(1000, 40, number => $"{number}");
        var first = await cluster.SubscribeAsync(DurableToken.Beginning);
        await first.Until(numbers => numbers.Count(number => number >= 1000) == 40);
        var before = first.Entries.TakeWhile(entry => entry.Partition == busy).Count();

        var rewound = await cluster.SubscribeAsync((DurableToken)first.Tokens.ElementAt(before));

        await rewound.Until(first.Numbers.Length - before);
        Assert.Equal(first.Numbers.Skip(before).Order(), rewound.Numbers.Order());
        Assert.Empty(first.Errors);
        Assert.Empty(rewound.Errors);
    }

    [Fact]
    [Expects(LogEvent.StartUnknown)]
    public async Task A_silo_without_a_server_starts_but_refuses_to_publish_until_one_is_found()
    {
        await using var cluster = await DurableCluster.StartAsync(isServerKnown: false);
        var heard = await cluster.SubscribeAsync(null);
        var failure = await Assert.ThrowsAsync<DurablePublishException>(() => cluster.PublishAsync(0, 1));
        Assert.False(failure.MayHaveBeenStored);

        cluster.FindServer();
        await cluster.PublishAsync(1, 3);

        await heard.Until(3);
        Assert.Equal([1, 2, 3], heard.Numbers);
    }

    [EmbeddedFact]
    public async Task A_subscription_without_a_token_waits_for_the_first_connection_of_a_silo_without_a_node()
    {
        await using var cluster = await DurableCluster.StartAsync();
        await cluster.PublishAsync(0, 10, channel: "early");
        await cluster.SubscribeAsync(null);

        // Its new client has not connected yet.
        cluster.FindServer();
        var heard = await cluster.SubscribeAsync(null, channel: "early");
        await cluster.PublishAsync(10, 3, channel: "early");

        await heard.Until(3);
        Assert.Equal([10, 11, 12], heard.Numbers);
    }

    [EmbeddedFact]
    public async Task Progress_that_is_stored_at_the_second_attempt_causes_no_warning()
    {
        await using var cluster = await DurableCluster.StartAsync(isServerKnown: false);
        await using var proxy = new FaultyServer(cluster.Kit);
        await using var client = new IggyClient(IggyClientOptions.FromUrl(proxy.Url));
        var attempts = 0;
        proxy.Rule = (command, text) => command == IggyCommand.StoreConsumerOffset && text.Contains("billing", StringComparison.Ordinal) && Interlocked.Increment(ref attempts) == 1
            ? IggyStatus.Unauthorized
            : IggyStatus.Ok;
        cluster.Server.Present = new ChannelServer(client, cluster.Server.Stream, 1);
        await cluster.PublishAsync(0, 1);

        await cluster.SubscribeAsync(DurableToken.Resume("billing"));

        var direct = cluster.Kit.Connect();
        await MeshFixture.Eventually("it is stored", async () => await direct.GetOffsetAsync(IggyConsumer.Of("billing"), cluster.Server.Stream, DurableCluster.Channel, 0) is not null);
        Assert.True(attempts > 1);
        cluster.FindServer();
    }

    [EmbeddedFact]
    [Expects(LogEvent.ProgressNotStored, "Orleans")]
    public async Task A_stopping_silo_that_cannot_check_its_channels_stores_no_progress()
    {
        await using var cluster = await DurableCluster.StartAsync(isServerKnown: false);
        await using var proxy = new FaultyServer(cluster.Kit);
        await using var client = new IggyClient(IggyClientOptions.FromUrl(proxy.Url));
        cluster.Server.Present = new ChannelServer(client, cluster.Server.Stream, 1);
        await cluster.PublishAsync(0, 1);
        var heard = await cluster.SubscribeAsync(DurableToken.Resume("billing"), inSilo: true);
        var direct = cluster.Kit.Connect();
        await MeshFixture.Eventually("it is stored", async () => await StoredAsync() == 0);
        var refused = 0;
        proxy.Rule = (command, _) => command == IggyCommand.GetTopics && Interlocked.Increment(ref refused) > 0 ? IggyStatus.Unauthorized : IggyStatus.Ok;
        await MeshFixture.Eventually("the running check has ended", () => Volatile.Read(ref refused) > 2);
        await direct.SendAsync(cluster.Server.Stream, DurableCluster.Channel, Partitioning.To(0), new[] { ServerKit.Message(1), ServerKit.Message(2) });
        await heard.Until(3);

        await cluster.RestartSiloAsync();

        Assert.Equal(0ul, await StoredAsync());
        cluster.FindServer();

        async Task<ulong?> StoredAsync() => (await direct.GetOffsetAsync(IggyConsumer.Of("billing"), cluster.Server.Stream, DurableCluster.Channel, 0))?.StoredOffset;
    }

    [EmbeddedFact]
    public async Task Reading_resumes_without_loss_when_the_server_returns()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var heard = await cluster.SubscribeAsync(null);
        await cluster.PublishAsync(0, 10);
        await heard.Until(10);

        await cluster.Kit.RestartAsync();
        cluster.FindServer();
        await cluster.PublishAsync(10, 10);

        await heard.Until(20);
        Assert.Equal(Enumerable.Range(0, 20), heard.Numbers);
        Assert.Empty(heard.Errors);
    }

    [Fact]
    public async Task Messages_of_one_key_keep_their_order_over_several_partitions()
    {
        await using var cluster = await DurableCluster.StartAsync(partitions: 4);

        await cluster.PublishAsync(0, 400, number => $"key-{number % 20}");

        var heard = await cluster.SubscribeAsync(DurableToken.Beginning);
        await heard.Until(400);
        Assert.True(heard.Entries.Select(entry => entry.Partition).Distinct().Count() > 1);
        Assert.All(heard.Entries.GroupBy(entry => entry.Key), key => Assert.Equal(key.Select(DurableObserver.Number).Order(), key.Select(DurableObserver.Number)));
        Assert.Equal(Enumerable.Range(0, 400), heard.Numbers.Order());
    }

    [Fact]
    public async Task A_token_rewinds_all_partitions_to_where_they_were()
    {
        await using var cluster = await DurableCluster.StartAsync(partitions: 4);
        await cluster.PublishAsync(0, 100, number => $"key-{number % 20}");
        var first = await cluster.SubscribeAsync(DurableToken.Beginning);
        await first.Until(100);

        var again = await cluster.SubscribeAsync((DurableToken)first.Tokens.ElementAt(60));

        await again.Until(40);
        Assert.Equal(first.Numbers.Skip(60).Order(), again.Numbers.Order());
    }

    [Fact]
    public async Task A_hanging_subscriber_does_not_delay_others()
    {
        await using var cluster = await DurableCluster.StartAsync();
        var hanging = new TaskCompletionSource();
        var handle = await cluster.SiloStream().SubscribeAsync((entry, token) => hanging.Task);
        var heard = await cluster.SubscribeAsync(null);

        await cluster.PublishAsync(0, 2000);

        await heard.Until(2000);
        hanging.SetResult();
        await handle.UnsubscribeAsync();
    }

    [Theory]
    [InlineData(8, 1 << 20, 8)]
    [InlineData(1000, 1000, 10)]
    public async Task A_feed_without_readers_does_not_exceed_its_limit(int messages, int bytes, int expected)
    {
        await using var cluster = await DurableCluster.StartAsync();
        var hundredBytes = new DurableEntry(new byte[100]);
        await cluster.SiloStream().OnNextBatchAsync(Enumerable.Repeat(hundredBytes, 40));

        await using var feed = new ChannelFeed(cluster.Server, DurableCluster.Channel, new ChannelStart(), new ChannelFeedOptions { ReadAhead = messages, ReadAheadBytes = bytes, BatchMax = 4 });

        await Expect.Eventually(() => feed.Waiting >= expected, "the room is full");
        for (var number = 0; number < 40; number++)
        {
            Assert.InRange(feed.Waiting, 0, expected);
            Assert.InRange(feed.WaitingBytes, 0, bytes);
            Assert.Equal((ulong)number, (await feed.TakeAsync()).Offset);
        }
    }

    [EmbeddedFact]
    [Expects("Orleans.Streams")]
    public async Task A_reader_that_has_never_had_a_message_gets_a_gap_for_those_that_expired_while_it_was_away()
    {
        await using var cluster = await DurableCluster.StartAsync(server: options => options with { SegmentBytes = Small });
        await PublishSegmentsAsync(cluster, 0, 60);
        var client = cluster.Kit.Connect();
        await client.DeleteSegmentsAsync("s", DurableCluster.Channel, 0, 1);
        await ServerSource.ServicesOf(cluster.Server).Source.Required().TryRegisterAsync(DurableCluster.Channel, ReaderKind.Named, "known", CancellationToken.None);

        var known = await cluster.SubscribeAsync(DurableToken.Resume("known"));
        var added = await cluster.SubscribeAsync(DurableToken.Resume("new"));

        await known.Until(numbers => numbers.Contains(59));
        await added.Until(numbers => numbers.Contains(59));
        Assert.Equal(0UL, Assert.IsType<DurableGapException>(Assert.Single(known.Errors)).Wanted);
        Assert.Empty(added.Errors);
    }

    private static async Task PublishSegmentsAsync(DurableCluster cluster, int first, int count)
    {
        // One at a time, because a request is never split between segments.
        foreach (var number in Enumerable.Range(first, count))
        {
            await cluster.SiloStream().OnNextAsync(DurableCluster.Entry(number, "one"));
        }
    }

    private static async Task<int> BusyPartitionAsync(DurableCluster cluster)
    {
        var topic = await cluster.Kit.Connect().GetTopicAsync("s", DurableCluster.Channel);
        return topic!.Partitions.ToList().FindIndex(partition => partition.Messages > 0);
    }
}

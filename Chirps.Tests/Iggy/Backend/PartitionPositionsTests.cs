using System.Diagnostics.Metrics;
using Chirps.Channels.Reading;
using Chirps.Channels.Subscribing;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Which subscriber gets which message of a partition, where reading continues, and which progress is stored. Runs without a server and without waiting.</summary>
public sealed class PartitionPositionsTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly MeshMetrics _metrics;
    private readonly SubscriberTable _table;
    private readonly OpenBytes _memory = new();
    private readonly PartitionPositions _positions;
    private readonly FakePartition _partition = new();
    private readonly List<string> _stored = [];

    public PartitionPositionsTests()
    {
        _metrics = new MeshMetrics(_services.GetRequiredService<IMeterFactory>());
        _table = new SubscriberTable(4, 1 << 20, _metrics);
        _positions = new PartitionPositions("c", 0, _table, _memory, new ProgressSignal(), new ChangeSignal());
        _positions.Begin(0);
    }

    public void Dispose()
    {
        _metrics.Dispose();
        _services.Dispose();
    }

    [Fact]
    public void The_mark_moves_when_messages_are_disposed_not_when_they_are_queued()
    {
        var subscription = Join("t");
        Read();
        Store("t", "t");
        Read();
        Assert.Equal(0ul, Mark());

        Finish(subscription, 1);
        Assert.Equal(1ul, Mark());

        Finish(subscription, 1);
        Assert.Equal(2ul, Mark());
    }

    [Fact]
    public void Messages_finished_out_of_order_count_once_the_older_ones_are_finished()
    {
        var subscription = Join("t");
        Store("t", "t", "t");
        Read();
        var taken = Take(subscription, 3);

        taken[1].Dispose();
        taken[2].Dispose();
        Assert.Equal(0ul, Mark());

        taken[0].Dispose();
        Assert.Equal(3ul, Mark());
    }

    [Fact]
    public void At_a_stop_only_topics_whose_messages_would_be_repeated_get_an_offset()
    {
        var (read, _) = (Join("read"), Join("quiet"));
        Store("unread", "read", "unread");
        Read();
        Finish(read, 1);

        Assert.Equal([("read", 3ul)], _positions.Progress(isLast: true).Ahead);
    }

    [Fact]
    public void The_offset_of_an_ended_subscription_is_deleted_if_none_of_its_messages_would_be_repeated()
    {
        var quiet = Join("quiet");
        Store([.. Enumerable.Repeat("unread", 10_001)]);
        Read();
        var (_, ahead) = _positions.Progress(isLast: false);
        _positions.Stored(ahead);
        Assert.Equal([("quiet", 10_001ul)], ahead);

        quiet.Dispose();
        Join("other");

        Assert.Contains(("quiet", 0ul), _positions.Progress(isLast: false).Ahead);
    }

    [Fact]
    public void A_full_subscriber_does_not_delay_the_others()
    {
        var (full, other) = (Join("full"), Join("t"));
        Store([.. Enumerable.Range(0, 20).Select(number => number % 2 == 0 ? "full" : "t")]);
        for (var round = 0; round < 5; round++)
        {
            Read();
            Finish(other, other.Messages.Count);
        }

        Assert.Equal((4, 10L), (full.Messages.Count, other.Received));
        Assert.Equal(10, _positions.Lag(20));
        Assert.Equal(0ul, Mark());

        Finish(full, 4);
        Read();
        Assert.Equal(4, full.Messages.Count);
        Assert.Equal(6, _positions.Lag(20));
    }

    [Fact]
    public void A_topic_without_a_subscriber_holds_the_mark_until_its_first_subscriber_gets_the_messages()
    {
        var other = Join("t");
        Store("t", "late", "t", "late", "t");
        Read();
        Finish(other, 3);
        Assert.Equal(1ul, Mark());
        Assert.Equal(["late"], _positions.WaitingTopics);
        Assert.Equal((0, 2), (_positions.Lag(5), _positions.Waiting));

        var late = Join("late");
        Read();

        Assert.Equal(2, late.Messages.Count);
        Assert.Equal(3, other.Received);
        Finish(late, 2);
        Assert.Equal(5ul, Mark());
        Assert.Empty(_positions.WaitingTopics);
    }

    [Fact]
    public void Waiting_topics_are_scanned_in_advance_only_near_the_end()
    {
        _table.Add("t", 0);
        _positions.Join([.. _table.Readers], new Dictionary<string, ulong> { ["t"] = 10 });

        Assert.Equal((10ul, 0ul), _positions.Choose(0, 0, PartitionPositions.SweepMax));
        Assert.Equal((10ul, null), _positions.Choose(0, 0, PartitionPositions.SweepMax + 1));
    }

    [Fact]
    public void A_subscriber_to_all_topics_gets_all_waiting_messages()
    {
        var other = Join("t");
        Store("a", "t", "b");
        Read();
        Finish(other, 1);

        var all = Join(MeshSubscription.AllTopics);
        Read();

        Assert.Equal(["a", "t", "b"], Take(all, 3).Select(message => message.Topic));
    }

    [Fact]
    public void A_topic_far_ahead_of_the_mark_has_a_separate_position_until_the_mark_has_caught_up()
    {
        var (slow, fast) = (Join("slow"), Join("fast", 1000));
        Store(["slow", .. Enumerable.Repeat("fast", 200)]);
        Read();
        Finish(fast, 200);

        Assert.Equal((0ul, "fast 201"), (Mark(), Assert.Single(_stored)));
        Finish(slow, 1);
        Assert.Equal((201ul, "fast 0"), (Mark(), _stored[^1]));
    }

    [Fact]
    public void A_stored_position_applies_only_to_its_topic()
    {
        var subscription = _table.Add("t", 0);
        var other = _table.Add("other", 0);
        Assert.Equal(["other", "t"], _positions.Unknown(_table.Readers).Order());
        _positions.Join([.. _table.Readers], new Dictionary<string, ulong> { ["t"] = 2 });
        Store("t", "other", "t", "other");

        Read();
        Read();

        Assert.Equal((1, 2), (subscription.Messages.Count, other.Messages.Count));
    }

    [Theory]
    [InlineData(true, true, 4ul)]
    [InlineData(true, false, 4ul)]
    [InlineData(false, false, 10ul)]
    public void A_slow_subscriber_that_finishes_its_queue_and_ends_holds_the_position_of_its_topic_only_at_a_stop(bool isStop, bool bothEnd, ulong expected)
    {
        var (slow, fast) = (Join("t"), Join("t", 100));
        Store([.. Enumerable.Repeat("t", 10)]);
        Read();
        Finish(fast, 10);
        (slow.ResumesAfterRestart, fast.ResumesAfterRestart) = (isStop, isStop);

        _positions.Join(bothEnd ? [] : [fast], []);
        Finish(slow, 4);
        Mark();
        Read();

        Assert.Equal(expected, Mark());
        Assert.Empty(_stored);
    }

    [Fact]
    public void The_unfinished_messages_of_an_ended_subscription_go_to_the_next_one()
    {
        var first = Join("t");
        Store("t", "t", "t");
        Read();
        Finish(first, 1);
        first.Dispose();

        var second = Join("t");
        Read();

        Assert.Equal(2, second.Messages.Count);
        Assert.Equal(1ul, Mark());
    }

    [Fact]
    public void Messages_that_an_ended_subscription_finishes_still_count_and_its_queue_uses_no_memory()
    {
        var first = Join("t");
        Store("t", "t");
        Read();
        Assert.Equal(8, _memory.Count);
        first.Dispose();
        _positions.Join([.. _table.Readers], []);
        Assert.Equal(0, _memory.Count);

        Finish(first, 2);
        Assert.Equal(2ul, Mark());

        var second = Join("t");
        Store("t");
        Read();
        Assert.Equal(1, second.Messages.Count);
    }

    [Fact]
    public void Missing_messages_are_reported_to_their_subscriber_but_not_on_a_node_that_has_never_read()
    {
        var subscription = Join("t");
        Store("t", "t", "t");
        _positions.PassOver(0, 1);
        Read(from: 1);
        Assert.Equal(new MessageGap("c", 0, 0, 1), Gap(subscription));
        Assert.Equal(2, subscription.Messages.Count);

        _positions.Begin(null);
        var again = Join("t");
        _positions.PassOver(0, 2);
        Read(from: 2);
        Assert.Null(Gap(again));
        Assert.Equal(1, again.Messages.Count);
    }

    [Fact]
    public void When_the_offsets_of_a_partition_start_again_older_unfinished_messages_still_hold_the_mark()
    {
        var subscription = Join("t");
        Store("t", "t", "t", "t");
        Read();
        var old = Take(subscription, 4);
        old[0].Dispose();

        _positions.GoBack(2);
        Assert.Equal(new MessageGap("c", 0, 4, 2), Gap(subscription));
        old[3].Dispose();
        old[2].Dispose();
        Assert.Equal(1ul, Mark());

        Read(from: 2);
        Finish(subscription, 2);
        Assert.Equal(1ul, Mark());
        old[1].Dispose();
        Assert.Equal(4ul, Mark());
    }

    [Fact]
    public void A_stored_position_after_the_new_end_is_corrected()
    {
        var (slow, fast) = (Join("slow"), Join("fast", 1000));
        Store(["slow", .. Enumerable.Repeat("fast", 200)]);
        Read();
        Finish(fast, 200);
        Mark();

        _positions.GoBack(150);

        Assert.Equal((0ul, "fast 150"), (Mark(), _stored[^1]));
        Assert.Equal(1, slow.Messages.Count);
    }

    [Fact]
    public void A_subscriber_gets_one_message_even_if_the_memory_limit_is_reached()
    {
        _memory.Add(OpenBytes.Max);
        var subscription = Join("t");
        Store("t", "t");

        Read();
        Assert.Equal(1, subscription.Messages.Count);

        Finish(subscription, 1);
        Read();
        Assert.Equal(1, subscription.Messages.Count);
    }

    [Fact]
    public void A_subscriber_that_never_disposes_its_messages_gets_new_ones_and_older_ones_count_as_finished()
    {
        var subscription = Join("t", SubscriptionPosition.WaitingMax * 2);
        Store([.. Enumerable.Repeat("t", SubscriptionPosition.WaitingMax + 1)]);
        Read();
        Assert.Equal(SubscriptionPosition.WaitingMax, Take(subscription, SubscriptionPosition.WaitingMax).Length);
        Assert.Null(_positions.FindTopicWithoutDispose());

        Read();

        Assert.Equal(1, subscription.Messages.Count);
        Assert.Equal("t", _positions.FindTopicWithoutDispose());
        Assert.Equal((ulong)SubscriptionPosition.NeverFinishedMax / 2, Mark());
    }

    [Fact]
    public void Messages_of_other_programs_delay_no_subscriber_and_are_reported_once()
    {
        Join("t");
        Store(null!, null!);

        Read();
        _positions.GoBack(2);
        Read(from: 0);

        Assert.Equal([null, null], _partition.Seen);
        Assert.Equal(2ul, Mark());
    }

    private static MessageGap? Gap(MeshSubscription subscription) => subscription.Gaps.TryRead(out var gap) ? gap : null;

    private static InboundMessage[] Take(MeshSubscription subscription, int count)
        => [.. Enumerable.Range(0, count).Select(_ => subscription.Messages.TryRead(out var message) ? message : throw new InvalidOperationException("Nothing is queued."))];

    private static void Finish(MeshSubscription subscription, int count) => Array.ForEach(Take(subscription, count), message => message.Dispose());

    private MeshSubscription Join(string topic, int capacity = 0)
    {
        var subscription = _table.Add(topic, capacity);
        _positions.Join([.. _table.Readers], []);
        return subscription;
    }

    /// <summary>Stores the progress, and returns the mark.</summary>
    private ulong Mark()
    {
        var (mark, ahead) = _positions.Progress(isLast: false);
        _positions.Stored(ahead);
        _stored.AddRange(ahead.Select(one => $"{one.Topic} {one.Done}"));
        return mark;
    }

    private void Store(params string?[] topics) => _partition.Topics.AddRange(topics);

    /// <summary>Reads until no position changes.</summary>
    private void Read()
    {
        while (_partition.Read(_positions))
        {
        }
    }

    private void Read(ulong from) => _partition.Read(_positions, from);
}

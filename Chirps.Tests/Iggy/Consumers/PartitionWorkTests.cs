using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class PartitionWorkTests
{
    private static readonly RetryRule _rule = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(30), TimeSpan.FromMinutes(10));

    [Fact]
    public void A_failed_message_delays_only_those_with_its_key()
    {
        var work = Begun((0, "a"), (1, "b"), (2, "a"), (3, "b"));

        var first = work.TryStart(0)!;
        work.Retry(first, 100);

        Assert.Equal([1ul, 3], Run(work, now: 50));
        Assert.Equal((0ul, 100L), (work.Done, work.NextDue));
        Assert.Equal([0ul], Run(work, now: 100));
        Read(work, end: 4, static offset => offset % 2 == 0 ? "a" : "b");
        Assert.Equal([2ul], Run(work, now: 100));
        Assert.Equal((4ul, null), (work.Done, work.NextDue));
    }

    [Fact]
    public void Other_keys_continue_while_a_hundred_thousand_messages_wait_behind_a_failed_one()
    {
        const ulong Count = 200_000;
        var work = Begun((0, "bad"));
        work.Retry(work.TryStart(0)!, 100);
        var (others, waiting, most) = (new List<ulong>(), new List<ulong>(), 0);

        while (work.Next < Count)
        {
            Read(work, Count, KeyOf);
            most = Math.Max(most, work.InMemory);
            others.AddRange(Run(work, now: 0));
        }

        var saved = work.Progress(0)!.ToString();
        while (work.Done < Count)
        {
            Read(work, Count, KeyOf);
            most = Math.Max(most, work.InMemory);
            waiting.AddRange(Run(work, now: 100));
        }

        Assert.Equal((100_000, 100_000), (others.Count, waiting.Count));
        Assert.Equal(waiting.Order(), waiting);
        Assert.InRange(most, 1, PartitionWork.OpenMax);
        Assert.InRange(saved.Length, 1, 100);

        static string KeyOf(ulong offset) => offset % 2 == 0 ? "bad" : $"{offset % 50}";
    }

    [Fact]
    public void The_retry_time_counts_from_the_first_failure_of_the_key_until_a_message_succeeds()
    {
        var work = Begun((0, "a"), (1, "a"), (2, "a"), (3, "a"));
        var end = (long)_rule.Duration.TotalMilliseconds;
        var first = work.TryStart(0)!;
        Assert.NotNull(PartitionWork.Fail(first, _rule, now: 0, chance: 0.5));
        Assert.Null(PartitionWork.Fail(first, _rule, now: end, chance: 0.5));
        work.Finish(first, isHandled: false);

        var second = work.TryStart(end)!;
        Assert.Null(PartitionWork.Fail(second, _rule, now: end, chance: 0.5));
        work.Finish(second, isHandled: false);
        work.Finish(work.TryStart(end)!);

        Assert.Equal(_rule.FirstPause, PartitionWork.Fail(work.TryStart(end)!, _rule, now: end, chance: 0.5));
    }

    [Fact]
    public void The_pause_stays_the_longest_one_after_two_billion_attempts()
    {
        var rule = new RetryRule(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(1), TimeSpan.MaxValue);
        var item = Begun((0, "a")).TryStart(0)!;
        item.Attempts = int.MaxValue;

        var pause = PartitionWork.Fail(item, rule, now: 0, chance: 0.5);

        Assert.Equal((rule.LongestPause, int.MaxValue), (pause, item.Attempts));
    }

    [Fact]
    public void The_next_member_repeats_no_finished_message_and_keeps_the_number_of_attempts()
    {
        var work = Begun((0, "a"), (1, "b"), (2, "a"), (3, "c"));
        var failing = work.TryStart(0)!;
        PartitionWork.Fail(failing, _rule, now: 1000, chance: 0.5);
        work.Retry(failing, 5000);
        Assert.Equal([1ul, 3], Run(work, now: 1000));

        var next = new PartitionWork();
        next.Begin(now: 100, work.Done, WorkProgress.Parse(work.Progress(now: 4000)!.ToString()));
        Read(next, end: 4, static offset => offset % 2 == 0 ? "a" : $"{offset}");

        var item = next.TryStart(100)!;
        Assert.Equal((0ul, 1, 3000L), (item.Message.Offset, item.Attempts, 100 - item.Key.FailingSince));
        next.Finish(item);
        Assert.Equal([2ul], Run(next, now: 100));
        Assert.Equal(4ul, next.Done);
        Assert.Empty(next.Progress(100)!.Keys);
    }

    [Fact]
    public void Pauses_double_up_to_the_maximum_and_the_last_attempt_is_at_the_time_limit()
    {
        var rule = new RetryRule(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(10));

        Assert.Equal([1, 2, 4, 3], new[] { (1, 0), (2, 1), (3, 3), (4, 7) }.Select(one => rule.PauseAfter(one.Item1, TimeSpan.FromSeconds(one.Item2), chance: 0.5)!.Value.TotalSeconds));
        Assert.Equal(5, rule.PauseAfter(1000, TimeSpan.FromSeconds(1), chance: 0.5)!.Value.TotalSeconds);
        Assert.Null(rule.PauseAfter(5, TimeSpan.FromSeconds(10), chance: 0.5));
        Assert.Equal([750, 1250], new[] { 0, 1.0 }.Select(chance => rule.PauseAfter(1, TimeSpan.Zero, chance)!.Value.TotalMilliseconds));
        Assert.Null((rule with { AttemptsMax = 2 }).PauseAfter(2, TimeSpan.Zero, chance: 0.5));
    }

    [Fact]
    public void A_message_that_a_purge_has_deleted_does_not_count_when_it_is_finished()
    {
        var work = Begun((0, "a"), (1, "b"));
        var running = work.TryStart(0)!;

        work.Begin(0, 0);
        work.Add(0, 0, [Message(0, "a")], 1);
        work.Finish(running);

        Assert.Equal(0ul, work.Done);
        Assert.Equal([0ul], Run(work, now: 0));
    }

    [Fact]
    public void Reading_pauses_at_the_maximum_until_an_eighth_of_the_messages_is_finished()
    {
        var work = Begun();
        while (work.TakeReadOffset(0) is { } offset)
        {
            work.Add(0, offset, [Message(offset, "a")], offset + 1);
        }

        Assert.Equal(PartitionWork.OpenMax, work.InMemory);
        Run(work, now: 0, count: PartitionWork.OpenMax / 8 - 1);
        Assert.Null(work.TakeReadOffset(0));
        Run(work, now: 0, count: 2);
        Assert.NotNull(work.TakeReadOffset(0));
    }

    [Theory]
    [InlineData("")]
    [InlineData("3")]
    [InlineData("0 7")]
    [InlineData("3 7 ff:3:0:0:")]
    [InlineData("3 7 ff:-1:0:0:")]
    [InlineData("3 7 zz:0:1:0:")]
    [InlineData("3 7 ff:0:1")]
    public void Invalid_progress_is_rejected(string text) => Assert.Null(WorkProgress.Parse(text));

    /// <summary>Random failures, restarts and concurrency: a restart repeats no message that its progress marks as finished.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Every_message_is_finished_once_in_the_order_of_its_key(int seed)
    {
        const ulong Count = 400;
        var random = new Random(seed);
        var finished = new List<ulong>();
        var (work, now) = (new PartitionWork(), 0L);
        work.Begin(0, 0);
        while (work.Done < Count)
        {
            now += random.Next(50);
            Read(work, Count, KeyOf, random.Next(1, 20));
            var running = Enumerable.Range(0, 4).Select(_ => work.TryStart(now)).OfType<WorkItem>().OrderBy(_ => random.Next()).ToArray();
            Assert.Equal(running.Length, running.Select(static item => item.Key).Distinct().Count());
            foreach (var item in running)
            {
                if (random.Next(4) == 0 && PartitionWork.Fail(item, _rule, now, chance: 0.5) is { } pause)
                {
                    work.Retry(item, now + (long)pause.TotalMilliseconds);
                }
                else
                {
                    finished.Add(item.Message.Offset);
                    work.Finish(item);
                }
            }

            if (random.Next(10) == 0)
            {
                // The stored offset may be older than the progress.
                var (done, progress) = (work.Done, WorkProgress.Parse(work.Progress(now)?.ToString()));
                work = new PartitionWork();
                work.Begin(now, progress is null ? done : done / 2, progress);
            }
        }

        Assert.Equal(Count, (ulong)finished.Count);
        Assert.All(finished.GroupBy(KeyOf), static key => Assert.Equal(key.Order(), key));

        static string KeyOf(ulong offset) => $"{offset * 7 % 5}";
    }

    [Fact]
    public void A_handover_starts_other_keys_until_the_earlier_handlers_have_ended_but_no_second_slow_message()
    {
        string[] keys = ["slow", "slower", "slow", "c", "d"];
        var work = Begun((0, keys[0]), (1, keys[1]));
        var (slow, slower) = (work.TryStart(0)!, work.TryStart(0)!);
        work.Block(slow);

        work.ServeUntilEnded([slow, slower]);
        work.Finish(slow);
        Read(work, end: 5, offset => keys[offset]);

        Assert.Equal([3ul], Run(work, now: 0, count: 1));
        work.Finish(slower);
        Assert.Null(work.TryStart(0));
        Assert.Equal(2ul, work.Done);
    }

    [Fact]
    public void An_outage_extends_the_retries_of_a_key_up_to_the_limit_and_the_next_owner_keeps_that()
    {
        const long Minute = 60_000;
        var work = Begun((0, "a"));
        var item = work.TryStart(0)!;
        PartitionWork.Fail(item, _rule, now: 0, chance: 0.5);

        work.ExtendRetries(now: 40 * Minute, time: 40 * Minute, totalMax: 60 * Minute);
        work.ExtendRetries(now: 69 * Minute, time: 29 * Minute, totalMax: 60 * Minute);

        Assert.Equal(9 * Minute, work.Progress(69 * Minute)!.Keys[0].FailingFor);
        Assert.NotNull(PartitionWork.Fail(item, _rule, 69 * Minute, chance: 0.5));
        Assert.Null(PartitionWork.Fail(item, _rule, 70 * Minute, chance: 0.5));
    }

    [Theory]
    [InlineData(9, 5000, false, false)]
    [InlineData(10, 4999, false, false)]
    [InlineData(10, 5000, true, true)]
    [InlineData(10, 60_000, true, false)]
    public void An_outage_needs_ten_keys_for_five_seconds_and_is_probed_until_its_extension_is_over(int keys, long time, bool isActive, bool isProbing)
    {
        var outage = new Outage(extension: 60_000);

        outage.Observe(0, keys);
        outage.Observe(time, keys);

        Assert.Equal((isActive, isProbing), (outage.IsActive, outage.IsProbing));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, Outage.UntriedBurst)]
    public void An_outage_allows_a_burst_of_untried_keys_and_then_one_probe_of_each_kind_a_second(bool isUntried, int burst)
    {
        var outage = new Outage(extension: 60_000);

        Assert.Equal((burst, 0, 1), (ProbeAt(0), ProbeAt(999), ProbeAt(1000)));

        int ProbeAt(long now)
        {
            var count = 0;
            for (; outage.MayProbe(now, isUntried); count++)
            {
                outage.Probe(now, isUntried);
            }

            return count;
        }
    }

    [Fact]
    public void A_partition_with_too_many_failing_keys_reads_on_only_for_probes_and_offers_the_newest_key()
    {
        var work = Begun([.. Enumerable.Range(0, PartitionWork.OpenMax).Select(static number => ((ulong)number, $"{number}"))]);
        while (work.TryStart(0) is { } item)
        {
            work.Retry(item, 100);
        }

        Assert.Null(work.TakeReadOffset(0));
        work.IsProbing = true;
        Read(work, end: 1100, static offset => $"{offset}");

        Assert.Equal(1099ul, work.TryStartUntried()?.Message.Offset);
    }

    [Fact]
    public void The_next_owner_waits_for_the_rest_of_a_chosen_pause()
    {
        var (work, next) = (Begun((0, "a"), (1, "a"), (2, "a")), new PartitionWork());
        var first = work.TryStart(0)!;
        PartitionWork.Fail(first, _rule, 0, 0.5, new RetryChoice(IsFinal: false, TimeSpan.FromSeconds(20)));
        work.Retry(first, 20_000);

        next.Begin(0, 0, WorkProgress.Parse(work.Progress(5000)!.ToString()));
        Read(next, end: 3, static _ => "a");

        Assert.Empty(Run(next, now: 14_999));
        Assert.Equal([0ul], Run(next, now: 15_000));
        Read(next, end: 3, static _ => "a");
        Read(next, end: 3, static _ => "a");
        Assert.Equal([1ul, 2], Run(next, now: 15_000));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void A_kill_counts_as_a_crash_of_the_running_message_unless_the_member_was_stopping(bool isLeaving, int crashes)
    {
        var work = Begun((0, "a"));
        work.TryStart(0)!.IsRecorded = true;

        work.IsLeaving = isLeaving;

        Assert.Equal(crashes, Assert.Single(work.Progress(0)!.Keys).Crashes);
    }

    private static PartitionWork Begun(params (ulong Offset, string Key)[] messages)
    {
        var work = new PartitionWork();
        work.Begin(0, 0);
        work.Add(0, 0, messages.Select(static one => Message(one.Offset, one.Key)), (ulong)messages.Length);
        return work;
    }

    /// <summary>Reads one batch from a partition that ends at an offset.</summary>
    private static void Read(PartitionWork work, ulong end, Func<ulong, string> keyOf, int count = 256)
    {
        if (work.TakeReadOffset(0) is { } from)
        {
            var to = Math.Min(end, from + (ulong)count);
            work.Add(0, from, Enumerable.Range((int)from, (int)(to - from)).Select(offset => Message((ulong)offset, keyOf((ulong)offset))), to);
        }
    }

    private static List<ulong> Run(PartitionWork work, long now, int count = int.MaxValue)
    {
        var offsets = new List<ulong>();
        while (offsets.Count < count && work.TryStart(now) is { } item)
        {
            offsets.Add(item.Message.Offset);
            work.Finish(item);
        }

        return offsets;
    }

    private static ConsumedMessage Message(ulong offset, string key)
        => new(0, offset, DateTimeOffset.UnixEpoch, offset + 1, new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "jobs", default, OrderingKey: key), default);
}

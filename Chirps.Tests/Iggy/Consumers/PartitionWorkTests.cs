using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Consumers;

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
        Assert.Equal([0ul, 2], Run(work, now: 100));
        Assert.Equal((4ul, null), (work.Done, work.NextDue));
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

        Assert.True(WorkNote.TryParse(work.Note(now: 4000)!.ToString(), out var note));
        var next = new PartitionWork();
        next.Begin(work.Done, note);
        while (next.IsCatchingUp)
        {
            next.Add(Message(next.ReadFrom, "a"), now: 100);
        }

        Assert.Equal(4ul, next.ReadFrom);
        var item = next.TryStart(100)!;
        Assert.Equal((0ul, 1, 3000L), (item.Message.Offset, item.Attempts, 100 - item.FailingSince));
        next.Finish(item);
        Assert.Equal([2ul], Run(next, now: 100));
        Assert.Equal(4ul, next.Done);
        Assert.Null(next.Note(100));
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

        work.Begin(0);
        work.Add(Message(0, "a"), 0);
        work.Finish(running);

        Assert.Equal(0ul, work.Done);
        Assert.Equal([0ul], Run(work, now: 0));
    }

    [Fact]
    public void Reading_pauses_at_the_maximum_until_an_eighth_of_the_messages_is_finished()
    {
        var work = new PartitionWork();
        work.Begin(0);
        for (var offset = 0ul; work.HasRoom; offset++)
        {
            work.Add(Message(offset, "a"), 0);
        }

        Assert.Equal(PartitionWork.OpenMax, work.Open);
        Run(work, now: 0, count: PartitionWork.OpenMax / 8 - 1);
        Assert.False(work.HasRoom);
        Run(work, now: 0, count: 2);
        Assert.True(work.HasRoom);
    }

    [Theory]
    [InlineData("")]
    [InlineData("2 ff 3 0:0:0")]
    [InlineData("1 ff 3")]
    [InlineData("1 ff 3 3:0:0")]
    [InlineData("1 ff 3 1:0:0 1:0:0")]
    [InlineData("1 ff 3 0:-1:0")]
    [InlineData("1 zz 3 0:1:0")]
    public void An_invalid_note_is_rejected(string text) => Assert.False(WorkNote.TryParse(text, out _));

    /// <summary>Random failures, restarts and concurrency: a restart repeats no message that its note marks as finished.</summary>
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
        work.Begin(0);
        while (work.Done < Count)
        {
            now += random.Next(50);
            for (var read = random.Next(20); read > 0 && work.ReadFrom < Count && work.HasRoom; read--)
            {
                work.Add(Message(work.ReadFrom, KeyOf(work.ReadFrom)), now);
            }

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

            if (random.Next(10) == 0 && !work.IsCatchingUp)
            {
                var (done, note) = (work.Done, work.Note(now));
                work = new PartitionWork();
                work.Begin(done, note);
            }
        }

        Assert.Equal(Count, (ulong)finished.Count);
        Assert.All(finished.GroupBy(KeyOf), static key => Assert.Equal(key.Order(), key));

        static string KeyOf(ulong offset) => $"{offset * 7 % 5}";
    }

    [Fact]
    public void Partitions_are_shared_evenly_and_few_move_when_a_member_joins()
    {
        var members = Enumerable.Range(1, 5).Select(static number => MemberId.Parse($"node-{number}")).ToArray();
        for (var count = 1; count < members.Length; count++)
        {
            var before = members[..count].ToDictionary(static one => one, one => GroupAssignment.Of(members[..count], 12, one));
            var after = members[..(count + 1)].ToDictionary(static one => one, one => GroupAssignment.Of(members[..(count + 1)], 12, one));

            Assert.Equal(Enumerable.Range(0, 12), before.Values.SelectMany(static one => one).Order());
            Assert.InRange(before.Values.Max(static one => one.Count) - before.Values.Min(static one => one.Count), 0, 1);
            Assert.True(before.Sum(one => one.Value.Except(after[one.Key]).Count()) <= 8, "most partitions have moved");
        }

        Assert.Equal(3, GroupAssignment.Idle(members, 2).Count);
    }

    private static PartitionWork Begun(params (ulong Offset, string Key)[] messages)
    {
        var work = new PartitionWork();
        work.Begin(0);
        foreach (var (offset, key) in messages)
        {
            work.Add(Message(offset, key), 0);
        }

        return work;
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
        => new(0, offset, default, offset + 1, new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "jobs", default, OrderingKey: key), []);
}

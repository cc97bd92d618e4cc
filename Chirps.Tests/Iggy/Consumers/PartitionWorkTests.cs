using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Core;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class PartitionWorkTests
{
    private const int Batch = 256;

    [Fact]
    public void A_failed_message_delays_only_those_with_its_key()
    {
        var work = Begun((0, "a"), (1, "b"), (2, "a"), (3, "b"));

        var first = work.TryStart(0, isOutage: false)!;
        work.Retry(first, 100);

        Assert.Equal([1ul, 3], Run(work, now: 50));
        Assert.Equal((0ul, 100L), (work.Done, work.NextDue));
        Assert.Equal([0ul, 2], Run(work, now: 100));
        Assert.Equal((4ul, null), (work.Done, work.NextDue));
    }

    [Fact]
    public void Other_keys_continue_while_a_hundred_thousand_messages_wait_behind_a_failed_one()
    {
        const ulong Count = 200_000;
        var work = Begun((0, "bad"));
        work.Retry(work.TryStart(0, isOutage: false)!, 1000);
        var (others, waiting, most) = (new List<ulong>(), new List<ulong>(), 0);

        while (work.Next < Count)
        {
            Read(work, Count, KeyOf, now: work.Cached.Count < PartitionWork.CachedMax / 2 ? 0 : 500);
            most = Math.Max(most, work.Cached.Count);
            others.AddRange(Run(work, now: 0));
        }

        var saved = work.Progress(0)!.ToString();
        while (work.Done < Count)
        {
            Read(work, Count, KeyOf);
            most = Math.Max(most, work.Cached.Count);
            waiting.AddRange(Run(work, now: 1000));
        }

        Assert.Equal((100_000, 100_000), (others.Count, waiting.Count));
        Assert.Equal(waiting.Order(), waiting);
        Assert.InRange(most, 1, PartitionWork.CachedMax + Batch);
        Assert.InRange(saved.Length, 1, 100);

        static string KeyOf(ulong offset) => offset % 2 == 0 ? "bad" : $"{offset % 50}";
    }

    [Fact]
    public void The_next_member_repeats_no_finished_message_and_keeps_the_number_of_attempts()
    {
        var work = Begun((0, "a"), (1, "b"), (2, "a"), (3, "c"));
        var failing = work.TryStart(0, isOutage: false)!;
        work.CountFailure(failing, now: 1000);
        (failing.Attempts, failing.Extended) = (1, 700);
        work.Retry(failing, 5000);
        Assert.Equal([1ul, 3], Run(work, now: 1000));

        var next = new PartitionWork(static () => { });
        next.Begin(now: 100, work.Done, WorkProgress.Parse(work.Progress(now: 4000)!.ToString()));
        Assert.Null(next.TryStart(100, isOutage: false));
        Read(next, end: 4, KeyOf);

        var key = next.TryStart(100, isOutage: false)!;
        Assert.Equal((0ul, 1, 3000L, 700), (key.First, key.Attempts, 100 - key.FailingSince, key.Extended));
        next.Finish(key);
        Read(next, end: 4, KeyOf);
        Read(next, end: 4, KeyOf);
        Assert.Equal([2ul], Run(next, now: 100));
        Assert.Equal(4ul, next.Done);
        Assert.Empty(next.Progress(100)!.Keys);

        static string KeyOf(ulong offset) => offset % 2 == 0 ? "a" : $"{offset}";
    }

    [Fact]
    public void A_message_that_a_purge_has_deleted_holds_up_its_key_and_does_not_count_when_it_is_finished()
    {
        var work = Begun((0, "a"), (1, "b"));
        var running = work.TryStart(0, isOutage: false)!;

        work.Begin(0, 0);
        work.Add(0, 0, [Message(0, "a")], 1);
        Assert.Empty(Run(work, now: 0));
        work.Finish(running);

        Assert.Equal(0ul, work.Done);
        Assert.Equal([0ul], Run(work, now: 1000));
    }

    [Fact]
    public void Reading_pauses_at_the_maximum_until_an_eighth_of_the_messages_is_finished()
    {
        var work = Begun();
        while (work.TakeRead(0, Batch) is var (offset, _))
        {
            work.Add(0, offset, [Message(offset, "a")], offset + 1);
        }

        Assert.Equal(PartitionWork.CachedMax, work.Cached.Count);
        Run(work, now: 0, count: PartitionWork.CachedMax / 8 - 1);
        Assert.Null(work.TakeRead(0, Batch));
        Run(work, now: 0, count: 2);
        Assert.NotNull(work.TakeRead(0, Batch));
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

    [Fact]
    public void The_next_owner_waits_for_the_rest_of_a_chosen_pause()
    {
        var (work, next) = (Begun((0, "a"), (1, "a"), (2, "a")), new PartitionWork(static () => { }));
        var first = work.TryStart(0, isOutage: false)!;
        work.CountFailure(first, now: 0);
        first.PausedUntil = 20_000;
        work.Retry(first, 20_000);

        next.Begin(0, 0, WorkProgress.Parse(work.Progress(5000)!.ToString()));

        Assert.Equal(15_000, next.NextDue);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public void A_kill_counts_as_a_crash_of_the_running_message_unless_the_member_was_stopping(bool isLeaving, int crashes)
    {
        var work = Begun((0, "a"));
        work.TryStart(0, isOutage: false)!.IsRecorded = true;

        work.IsLeaving = isLeaving;

        Assert.Equal(crashes, Assert.Single(work.Progress(0)!.Keys).Crashes);
    }

    [Fact]
    public void The_next_owner_repeats_no_finished_message_of_another_program()
    {
        var saved = WorkProgress.Parse(ProgressAfterForeignFailure())!;

        Assert.Equal([0ul, 2], ContinueForeign(saved));
    }

    /// <summary>It gives all such messages the empty key, and would take the failed one for processed.</summary>
    [Fact]
    public void Version_0_6_ignores_progress_with_unfinished_messages_of_another_program()
    {
        var entries = ProgressAfterForeignFailure().Split(' ').Skip(2);

        Assert.Contains(entries, static entry => entry.Split(':').Length < 5);
    }

    [Fact]
    public void Messages_of_another_program_that_version_0_6_has_left_unfinished_are_handled()
    {
        var saved = new WorkProgress(1, 0, [new KeyProgress(PartitionWork.KeyOf(null), 0, Attempts: 1)]);

        Assert.Equal([0ul, 1, 2], ContinueForeign(WorkProgress.Parse(saved.ToString())!));
    }

    [Theory]
    [InlineData(5)]
    [InlineData(200)]
    public void A_number_is_not_a_key_of_another_program(int key)
    {
        var message = Foreign(new UserHeadersBuilder().Add("chirps.key", key));

        Assert.Equal((null, "chirps.key"), (message.Header?.OrderingKey, message.InvalidHeader));
    }

    [Fact]
    public void A_message_of_another_program_is_for_all_groups()
        => Assert.Null(Foreign(new UserHeadersBuilder().Add("chirps.group", "billing")).Header?.Group);

    private static ConsumedMessage Foreign(UserHeadersBuilder headers)
    {
        using var builder = new PolledMessagesBuilder(0, 0);
        builder.Add(new MessageView { Payload = "1"u8, UserHeaders = headers.ToArray() });
        using var polled = builder.Build();
        return Assert.Single(ConsumedMessage.AllOf(0, polled));
    }

    private static string ProgressAfterForeignFailure()
    {
        var work = new PartitionWork(static () => { });
        work.Begin(0, 0);
        work.Add(0, 0, Foreign("a", "b", "a"), 3);
        work.Retry(work.TryStart(0, isOutage: false)!, 100);
        Run(work, now: 0);
        return work.Progress(0)!.ToString();
    }

    private static List<ulong> ContinueForeign(WorkProgress saved)
    {
        var work = new PartitionWork(static () => { });
        work.Begin(0, 0, saved);
        work.Add(0, 0, Foreign("a", "b", "a"), 3);
        return Run(work, now: 0);
    }

    /// <summary>Returns messages whose only header is their key.</summary>
    private static List<ConsumedMessage> Foreign(params string[] keys)
    {
        using var builder = new PolledMessagesBuilder(0, (ulong)keys.Length);
        foreach (var (offset, key) in keys.Index())
        {
            builder.Add(new MessageView { Offset = (ulong)offset, Payload = "1"u8, UserHeaders = new UserHeadersBuilder().Add("chirps.key", key).ToArray() });
        }

        using var polled = builder.Build();
        return ConsumedMessage.AllOf(0, polled);
    }

    private static PartitionWork Begun(params (ulong Offset, string Key)[] messages)
    {
        var work = new PartitionWork(static () => { });
        work.Begin(0, 0);
        work.Add(0, 0, messages.Select(static one => Message(one.Offset, one.Key)), (ulong)messages.Length);
        return work;
    }

    /// <summary>Reads one batch from a partition that ends at an offset.</summary>
    private static void Read(PartitionWork work, ulong end, Func<ulong, string> keyOf, long now = 0)
    {
        if (work.TakeRead(now, Batch) is var (from, count))
        {
            var to = Math.Min(end, from + (ulong)count);
            work.Add(0, from, Enumerable.Range((int)from, (int)(to - from)).Select(offset => Message((ulong)offset, keyOf((ulong)offset))), to);
        }
    }

    private static List<ulong> Run(PartitionWork work, long now, int count = int.MaxValue)
    {
        var offsets = new List<ulong>();
        while (offsets.Count < count && work.TryStart(now, isOutage: false) is { } key)
        {
            offsets.Add(key.First);
            work.Finish(key);
        }

        return offsets;
    }

    private static ConsumedMessage Message(ulong offset, string key)
        => new(0, offset, DateTimeOffset.UnixEpoch, offset + 1, new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), "jobs", default, OrderingKey: key), default);
}

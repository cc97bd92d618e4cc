using Chirps.Channels.Groups.Core;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Iggy.Consumers;

/// <summary>The promises of a consumer group, with default settings unless a test names others. The simulation checks the general ones in every run.</summary>
public sealed class DeliveryPromiseTests
{
    private const long Minute = 60_000;

    [Fact]
    [Trait("Group", "histories")]
    public void They_hold_for_random_workloads_and_faults() => Simulate.EachSeed(100, static seed =>
    {
        var random = new Random((int)seed);
        var options = new ConsumeOptions
        {
            Concurrency = 1 << (2 * random.Next(3)),
            Retry = new RetryOptions { Duration = TimeSpan.FromSeconds(20), LongestPause = TimeSpan.FromSeconds(2) },
            OutageExtension = TimeSpan.FromSeconds(40),
            HandoverTimeout = TimeSpan.FromSeconds(10),
        };
        var world = new DeliverySimulation((int)seed, options, members: random.Next(1, 4), partitions: random.Next(1, 5));
        var (keys, hotKeys, bytes) = (random.Next(1, 500), random.Next(1, 12), random.Next(3) * 40_000);
        for (var round = 0; round < 10; round++)
        {
            world.Publish(random.Next(300), _ => DrawJob(random, random.Next(3) == 0 ? $"{random.Next(keys)}" : $"hot-{random.Next(hotKeys)}", bytes));
            world.Run(random.Next(3000));
            Disturb(world, random);
            world.Run(random.Next(10_000));
        }

        world.Members.ForEach(static member => member.IsBroken = false);
        world.Finish(15 * Minute);

        // Each busy key may have to read past all others.
        Assert.InRange(world.Reads, 0, (hotKeys + 10L) * world.Jobs.Sum(static job => 1 + job.Starts.Count));
        world.Run(3 * Minute, () => !world.Members.Exists(static member => member.IsDegraded));
        Assert.DoesNotContain(world.Members, static member => member.IsDegraded);
    });

    [Fact]
    [Trait("Group", "histories")]
    public void A_success_does_not_hide_an_outage()
    {
        var world = New(members: 1);
        world.DatabaseDownUntil = world.Now + (12 * Minute);
        world.Publish(400, static number => new Job($"order-{number}", 5, JobKind.NeedsDatabase));

        for (var second = 0; world.Now < world.DatabaseDownUntil; second++)
        {
            Assert.True(world.Members[0].IsDegraded || second < 10);
            world.Publish(new Job($"ping-{second}"));
            world.Run(1000);
        }

        world.Finish(Minute);
        world.Run(2000);
        Assert.DoesNotContain(world.Jobs, static job => job.IsDead);
        Assert.False(world.Members[0].IsDegraded);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100_000)]
    public void An_outage_makes_no_dead_letters_and_moves_few_partitions_however_long_a_failure_takes(long takes)
    {
        var world = New(members: 2);
        world.DatabaseDownUntil = world.Now + (20 * Minute);
        world.Publish(40, number => new Job($"order-{number}", takes, JobKind.NeedsDatabase));

        var claims = CountClaims(world, 20 * Minute);

        Assert.DoesNotContain(world.Jobs, static job => job.IsDead);
        Assert.InRange(claims, 4, 4 * 3);
    }

    [Fact]
    [Trait("Group", "histories")]
    public void Good_messages_pass_a_large_import_of_bad_ones_in_bounded_memory_and_progress()
    {
        var world = New(members: 1);
        world.Publish(20_000, static number => new Job($"bad-{number}", 0, JobKind.Poison, Bytes: 10_000));
        var good = world.Publish(100, static number => new Job($"good-{number}"));

        world.Run(Minute);

        Assert.All(good, static job => Assert.InRange(job.HandledAt - job.PublishedAt ?? long.MaxValue, 0, 10_000));
        Assert.InRange(world.Members[0].ProgressBytes, 1, 50 * 20_000 / 4);
        Assert.InRange(world.Reads, 0, 20L * world.Jobs.Sum(static job => job.Starts.Count));
    }

    [Fact]
    public void One_bad_message_degrades_health_from_a_minute_after_its_first_failure_until_it_is_given_up()
    {
        var world = New(members: 1);
        world.Publish(new Job("bad", 0, JobKind.Poison));

        Assert.InRange(world.Run(2 * Minute, () => world.Members[0].IsDegraded), Minute, Minute + 2000);
        Assert.InRange(world.Run(20 * Minute, () => !world.Members[0].IsDegraded), (9 * Minute) - 2000, (9 * Minute) + 2000);
    }

    [Fact]
    public void Bad_messages_are_given_up_when_the_extension_is_over_also_after_restarts()
    {
        var world = New(members: 1, new ConsumeOptions { Retry = new RetryOptions { Duration = TimeSpan.FromMinutes(1) }, OutageExtension = TimeSpan.FromMinutes(2) });
        world.Publish(50, static number => new Job($"bad-{number}", 0, JobKind.Poison));

        for (var restart = 0; restart < 2; restart++)
        {
            world.Run(Minute);
            world.Members[^1].Process.Member.IsLeaving = true;
            world.Start();
        }

        Assert.InRange(world.Finish(10 * Minute), Minute - 5000, Minute + 45_000);
    }

    [Fact]
    public void A_member_that_only_fails_loses_its_partitions_and_stays_degraded()
    {
        var world = New(members: 2);
        var broken = world.Members[0];
        broken.IsBroken = true;

        for (var second = 0; second < 300; second++)
        {
            world.Publish(5, number => new Job($"{second}-{number}", 5));
            world.Run(1000);
            Assert.True(broken.IsDegraded || second < 15, $"healthy after {second} s");
        }

        world.Finish(2 * Minute);
        Assert.All(world.Jobs.SkipLast(100), static job => Assert.InRange(job.HandledAt - job.PublishedAt ?? long.MaxValue, 0, Minute));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 1)]
    public void Ten_bad_messages_move_their_partition_only_there_and_back_and_a_rate_limit_not_at_all(bool isRateLimit, int claims)
    {
        var retry = new RetryOptions { Decide = _ => isRateLimit ? RetryDecision.After(TimeSpan.FromMinutes(1)) : default };
        var world = New(members: 2, new ConsumeOptions { Retry = retry }, partitions: 1);
        world.Publish(10, static number => new Job($"bad-{number}", 0, JobKind.Poison));

        Assert.Equal(claims, CountClaims(world, 8 * Minute));
        Assert.Equal(isRateLimit ? 0 : 1, world.Members.Count(static member => member.IsDegraded));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void One_stall_repeats_only_the_jobs_that_it_has_ended_and_none_later(bool ignoresToken, int starts)
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 4 }, partitions: 1);
        world.Publish(16, number => new Job($"{number % 4}", (7 * Minute) + (number % 4 * 30_000), ignoresToken ? JobKind.IgnoresToken : JobKind.Plain));
        world.Run(10_000);

        world.Group.CutAll(world.Now + 4000);
        world.Finish(40 * Minute);

        Assert.Equal(Enumerable.Range(0, 16).Select(number => number < 4 ? starts : 1), world.Jobs.Select(static job => job.Starts.Count));
    }

    [Fact]
    public void A_handover_starts_no_job_that_it_would_cancel()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 }, partitions: 2);
        for (var key = 0; key < 8; key++)
        {
            world.Publish(3, _ => new Job($"{key}", 3 * Minute));
            world.Run(5000);
        }

        world.Start();
        world.Finish(20 * Minute);

        Assert.All(world.Jobs, static job => Assert.Single(job.Starts));
    }

    [Fact]
    public void A_message_of_an_unknown_type_waits_for_the_new_version()
    {
        var world = New(members: 2);
        world.Publish(40, static number => new Job($"{number % 5}", 5, number < 5 ? JobKind.NewType : JobKind.Plain));

        world.Run(2 * Minute);
        world.Members.ForEach(static member => member.Process.Member.IsLeaving = true);
        world.Start().IsNew = true;

        world.Finish(Minute);
        Assert.DoesNotContain(world.Jobs, static job => job.IsDead);
    }

    [Fact]
    public void Long_jobs_that_were_killed_twice_run_together_again()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 20 });
        world.Publish(16, static number => new Job($"long-{number}", 50_000));
        for (var kill = 0; kill < 2; kill++)
        {
            world.Run(15_000);
            world.Members[0].HasCrashed = true;
        }

        var quick = world.Publish(new Job("quick"));

        Assert.InRange(world.Finish(20 * Minute), 50_000, Minute);
        Assert.InRange(quick.HandledAt!.Value - quick.PublishedAt, 0, 6000);
    }

    [Fact]
    public void Only_the_message_that_crashes_its_process_is_given_up_after_four_crashes()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 });
        world.Publish(15, static number => new Job($"long-{number}", 5000));
        var fatal = world.Publish(new Job("fatal", 1000, JobKind.CrashesProcess));

        world.Finish(5 * Minute);

        Assert.Same(fatal, Assert.Single(world.Jobs, static job => job.IsDead));
        Assert.Equal(4, fatal.Starts.Count);
    }

    [Fact]
    public void Repeated_stalls_of_the_store_cancel_a_job_at_most_twice()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 4 });
        world.Publish(4, static number => new Job($"{number}", 30_000));

        for (var stall = 0; stall < 24; stall++)
        {
            world.Run(21_000);
            world.Group.CutAll(world.Now + 4000);
            world.Run(4000);
        }

        Assert.Equal(0, world.Owed);
        Assert.All(world.Jobs, static job => Assert.InRange(job.Starts.Count, 1, 3));
    }

    [Fact]
    public void Slow_keys_continue_while_a_handover_waits_for_long_jobs()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 64 });
        world.Publish(16, static number => new Job($"long-{number}", 4 * Minute));
        var slow = world.Publish(8 * 70, static number => new Job($"slow-{number % 8}", 4000));
        world.Run(10_000);

        world.Start();
        world.Finish(10 * Minute);

        Assert.All(slow.Where(static job => job.Previous is not null), static job => Assert.InRange(job.HandledAt!.Value - job.Previous!.HandledAt!.Value, 4000, 10_000));
        Assert.All(world.Jobs, static job => Assert.Single(job.Starts));
    }

    [Theory]
    [InlineData(1, 20, 0)]
    [InlineData(1, 1500, 0)]
    [InlineData(12, 20, 0)]
    [InlineData(1, 20, 100_000)]
    public void Another_key_waits_less_than_a_second_behind_busy_keys(int busyKeys, int milliseconds, int bytes)
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 }, partitions: 1);
        world.Publish(3000, number => new Job($"busy-{number % busyKeys}", milliseconds, Bytes: bytes));
        var other = world.Publish(new Job("other"));

        Assert.InRange(world.Run(Minute, () => !other.IsOwed), 0, 1000);
    }

    [Fact]
    public void A_slow_busy_key_does_not_slow_down_a_quick_one()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 }, partitions: 1);
        var last = world.Publish(6000, static number => number % 2 == 0 ? new Job("slow", 1000) : new Job("quick", 20))[^1];

        Assert.InRange(world.Run(5 * Minute, () => !last.IsOwed), 0, (3000 * 20) + 1000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(12)]
    public void The_backlog_of_busy_keys_is_read_at_most_three_times(int keys)
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 }, partitions: 1);
        world.Publish(10_000, number => new Job($"{number % keys}", 20));

        world.Finish(10 * Minute);

        Assert.InRange(world.Reads, 10_000, 30_000);
    }

    [Fact]
    public void Thousands_of_keys_with_a_backlog_recover_soon_after_their_pauses()
    {
        var world = New(members: 1, new ConsumeOptions { Concurrency = 16 }, partitions: 1);
        world.DatabaseDownUntil = world.Now + Minute;
        world.Publish(10_000, static number => new Job($"{number % 2000}", 20, JobKind.NeedsDatabase));
        world.Run(Minute);

        // The longest pause, and the handlers' own time.
        Assert.InRange(world.Finish(10 * Minute), 0, 37_500 + (10_000 * 20 / 16));
    }

    [Fact]
    public void A_partition_stops_reading_at_the_limit_of_waiting_keys()
    {
        var world = New(members: 1, new ConsumeOptions { Retry = new RetryOptions { FirstPause = TimeSpan.FromSeconds(30) } }, partitions: 1);
        world.Publish(PartitionWork.KeysMax + 1000, static number => new Job($"{number}", 0, JobKind.Poison));

        world.Run(4000);

        Assert.InRange(world.Jobs.Count(static job => job.Starts.Count > 0), PartitionWork.KeysMax, PartitionWork.KeysMax + 256);
    }

    private static DeliverySimulation New(int members, ConsumeOptions? options = null, int partitions = 4) => new(seed: 1, options ?? new(), members, partitions);

    /// <summary>Runs, and returns how often partitions were claimed, including the present claims.</summary>
    private static int CountClaims(DeliverySimulation world, long time)
    {
        var claims = new HashSet<(int, ulong)>();
        world.Run(time, () =>
        {
            claims.UnionWith(world.Members.SelectMany(static member => member.Process.Member.Grants.Values).Select(static grant => (grant.Claim.Partition, grant.Claim.Epoch)));
            return false;
        });
        return claims.Count;
    }

    private static Job DrawJob(Random random, string key, int bytes) => random.Next(1000) switch
    {
        < 1 => new Job(key, 100, JobKind.CrashesProcess),
        < 3 => new Job(key, 20_000, JobKind.IgnoresToken),
        < 5 => new Job(key, 15_000),
        < 15 => new Job(key, 3000, JobKind.NeedsDatabase),
        < 25 => new Job(key, random.Next(100), JobKind.Poison, bytes),
        < 500 => new Job(key, random.Next(40), JobKind.NeedsDatabase, bytes),
        _ => new Job(key, Bytes: bytes),
    };

    private static void Disturb(DeliverySimulation world, Random random)
    {
        var member = world.Members[random.Next(world.Members.Count)];
        switch (random.Next(8))
        {
            case 0:
                member.HasCrashed = true;
                break;
            case 1:
                member.Process.Member.IsLeaving = true;
                world.Start();
                break;
            case 2:
                member.IsBroken = !member.IsBroken;
                break;
            case 3:
                world.DatabaseDownUntil = world.Now + random.Next(45_000);
                break;
            case 4:
                world.Group.CutAll(world.Now + random.Next(6000));
                break;
            case 5:
                member.Process.DeafUntil = member.Process.MuteUntil = world.Now + random.Next(10_000);
                break;
            case 6:
                world.Lose(world.Partitions[random.Next(world.Partitions.Length)], random.Next(50));
                break;
            default:
                world.MoveBack(random.Next(50));
                break;
        }
    }
}

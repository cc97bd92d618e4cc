using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class GroupProtocolTests
{
    [Fact]
    [Trait("Group", "histories")]
    public void No_partition_has_two_owners_under_kills_freezes_and_cuts_and_all_are_shared_evenly_afterwards() => EachSeed(30, world =>
    {
        world.IsLossy = true;
        for (var round = 0; round < 30; round++)
        {
            world.Disturb();
            world.Run(round % 3 * 2000);
        }

        world.IsLossy = false;
        world.Run(40_000);

        Assert.Equal([1, 2, 2], world.Processes.Select(process => process.Active(world.Now).Count()).Order());
    });

    [Fact]
    public void No_partition_has_two_owners_when_the_store_loses_entries_that_members_have_read() => EachSeed(30, world =>
    {
        // The leaver's partitions are claimed in entries that only the former primary has, and their new owner does not notice the failover.
        world.StopReplicating(until: long.MaxValue);
        world.Processes[0].Member.IsLeaving = true;
        world.Run(6000);
        world.Processes[^1].DeafUntil = world.Processes[^1].MuteUntil = world.Now + 6000;
        Assert.Empty(Grants(world));

        world.FailOver();
        world.Run(30_000);

        Assert.True(world.IsServed);
    });

    [Fact]
    public void After_a_failover_partitions_continue_with_the_progress_that_the_new_server_has_and_wait_for_no_timeout() => EachSeed(30, world =>
    {
        var before = Grants(world);
        world.CutAll(world.Now + 1000);
        Array.ForEach(before, static grant => grant.Save("unwritten", 0));

        world.FailOver();

        Assert.InRange(world.Run(10_000, () => world.IsServed && !Grants(world).Intersect(before).Any()), 1, GroupSimulation.Timeout - 1);
        Assert.DoesNotContain(Grants(world), static grant => grant.Claim.Progress == "unwritten" || grant.Claim.Unclean);
    });

    [Fact]
    [Trait("Group", "histories")]
    public void No_partition_has_two_owners_under_failovers_with_other_faults() => EachSeed(60, world =>
    {
        for (var round = 0; round < 20; round++)
        {
            world.StopReplicating(until: long.MaxValue);
            world.Disturb();
            world.Run(round % 4 * 2500);
            world.Disturb();
            world.FailOver();
            world.Run(round % 3 * 4000);
        }

        world.Run(40_000);

        Assert.True(world.IsServed);
    });

    [Fact]
    public void The_partitions_of_a_killed_member_are_taken_over_within_five_seconds_and_are_marked_as_unclean() => EachSeed(30, world =>
    {
        var lost = world.Processes[0].Member.Grants.Keys.ToArray();

        world.Processes.RemoveAt(0);

        Assert.InRange(world.Run(10_000, () => Grants(world).Count(static grant => grant.Claim.Unclean) == lost.Length), 1, 5000);
        Assert.Equal(lost, Grants(world).Where(static grant => grant.Claim.Unclean).Select(static grant => grant.Claim.Partition).Order());
    });

    [Theory]
    [InlineData(5, 0)]
    [InlineData(6, 1)]
    public void Members_count_as_idle_only_if_the_running_ones_are_too_many(int restarted, int idle) => EachSeed(30, world =>
    {
        world.Processes.Clear();
        for (var started = 0; started < restarted; started++)
        {
            world.Start();
        }

        var most = 0;
        world.Run(15_000, () =>
        {
            most = Math.Max(most, world.Processes.Max(static process => process.Member.Idle.Length));
            return false;
        });

        Assert.Equal(idle, most);
    });

    [Fact]
    public void A_member_that_leaves_hands_over_without_waiting_for_a_timeout() => EachSeed(30, world =>
    {
        world.Processes[0].Member.IsLeaving = true;

        Assert.InRange(world.Run(10_000, () => world.Processes.Count == 2 && world.IsServed), 1, GroupSimulation.Timeout / 2);
        Assert.DoesNotContain(Grants(world), static grant => grant.Claim.Unclean);
    });

    [Fact]
    public void Of_two_meshes_that_start_at_once_only_one_reads_and_the_other_one_takes_over_from_it() => Assert.All(Enumerable.Range(1, 100), static seed =>
    {
        var world = new GroupSimulation(seed);
        var meshes = Enumerable.Range(0, 4).Select(number => (Mesh: number % 2, Process: world.Start(mesh: $"mesh{number % 2}"))).ToLookup(static one => one.Mesh, static one => one.Process);

        world.Run(10_000, () => meshes.All(Reads));

        var first = Assert.Single(meshes, Reads);
        Assert.True(world.IsServed);
        world.Processes.RemoveAll(first.Contains);
        Assert.InRange(world.Run(10_000, () => world.IsServed), 1, GroupSimulation.Timeout + 1000);

        static bool Reads(IEnumerable<GroupSimulation.Process> mesh) => mesh.Any(static process => process.Member.Grants.Count > 0);
    });

    [Fact]
    public void A_member_that_has_read_does_not_yield_to_another_mesh_and_admits_its_own()
    {
        var world = new GroupSimulation(seed: 1);
        var blue = world.Start(mesh: "blue");
        world.Run(2000);
        var green = world.Start(mesh: "green");

        blue.FrozenUntil = world.Now + 10_000;
        world.Run(15_000);
        var added = world.Start(mesh: "blue");
        world.Run(2000);

        Assert.Equal([1, 2, 2], new[] { blue, green, added }.Select(process => process.Active(world.Now).Count()).Order());
    }

    [Fact]
    public void No_partition_changes_its_owner_when_the_server_was_away() => EachSeed(30, world =>
    {
        var before = Grants(world);

        world.CutAll(world.Now + 20_000);
        world.Run(10_000);
        Assert.Empty(Grants(world));
        world.Run(20_000);

        Assert.Equal(before, Grants(world));
    });

    [Fact]
    [Trait("Group", "histories")]
    public void A_new_member_reads_only_the_entries_after_the_last_snapshot() => EachSeed(1, world =>
    {
        world.Run(long.MaxValue, () => world.LogLength > 5000);

        var late = world.Start();
        world.Run(5000);

        Assert.NotEmpty(late.Active(world.Now));
        Assert.InRange(world.LongestLoad, 1, (int)GroupParticipant.SnapshotEntries + 20);
    });

    [Fact]
    public void Entries_and_snapshots_stay_small_while_all_partitions_have_thousands_of_failing_keys()
    {
        var progress = new string('1', 1_500_000);
        var world = new GroupSimulation(seed: 1) { Work = static (_, _) => { } };
        var first = world.Start();
        world.Run(2000);

        Array.ForEach(Grants(world), grant => grant.Save(progress, 0));
        world.Run(2000);

        Assert.All(first.Member.Grants.Values, static grant => Assert.Equal(grant.Version, grant.SavedVersion));
        Assert.InRange(world.LargestEntry, progress.Length, GroupState.SnapshotProgressMax + progress.Length);
    }

    [Fact]
    public void Progress_of_an_older_epoch_does_not_count()
    {
        var state = Apply(
            """{"session":"a","sequence":1,"timeout":4000,"changes":[{"kind":"claim","channel":"c","group":"g","member":"m"}]}""",
            """{"session":"a","sequence":2,"changes":[{"kind":"release","channel":"c","group":"g","member":"m","progress":"1 7"}]}""",
            """{"session":"a","sequence":3,"changes":[{"kind":"claim","channel":"c","group":"g","member":"m"}]}""",
            """{"session":"a","sequence":4,"changes":[{"kind":"save","channel":"c","group":"g","member":"m","epoch":2,"progress":"5 7"}]}""",
            """{"session":"a","sequence":5,"changes":[{"kind":"save","channel":"c","group":"g","member":"m","progress":"2 7"}]}""",
            """{"session":"b","sequence":1,"timeout":4000,"changes":[{"kind":"save","channel":"c","group":"g","member":"m","epoch":2,"progress":"3 7"}]}""");

        Assert.Equal(new ClaimRecord("c", "g", 0, 2, "a", "m", "5 7", Unclean: false), state.ClaimOf("c", "g", 0));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"session":"a","sequence":1,"changes":[null]}""")]
    [InlineData("""{"session":"a","sequence":1,"snapshot":{}}""")]
    [InlineData("""{"session":"a","sequence":1,"snapshot":{"sessions":[{}],"members":[],"claims":[]}}""")]
    public void A_message_that_is_not_an_entry_is_ignored(string text) => Assert.Null(GroupEntry.Parse(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void Partitions_are_shared_evenly_and_few_move_when_a_member_joins()
    {
        var members = Enumerable.Range(1, 5).Select(static number => new MemberRecord("c", "g", $"node-{number}", "s", 12, null)).ToArray();
        for (var count = 1; count < members.Length; count++)
        {
            var (before, after) = (GroupAssignment.Of(members[..count]), GroupAssignment.Of(members[..(count + 1)]));

            var shares = after.CountBy(static owner => owner).Select(static share => share.Value).ToArray();
            Assert.Equal((count + 1, 12), (shares.Length, shares.Sum()));
            Assert.InRange(shares.Max() - shares.Min(), 0, 1);
            Assert.True(before.Zip(after).Count(static pair => pair.First != pair.Second) <= 8, "most partitions have moved");
        }
    }

    [Fact]
    public void A_partition_goes_to_a_member_that_can_read_it_if_there_is_one()
    {
        var owners = GroupAssignment.Of([new MemberRecord("c", "g", "a", "s", 3, [0, 2]), new MemberRecord("c", "g", "b", "s", 3, [1, 2])]);

        Assert.Equal(("b", "a", 3), (owners[0], owners[1], owners.Length));
    }

    [Fact]
    public void A_process_with_a_longer_timeout_keeps_its_partitions_through_a_pause_that_would_have_ended_them() => EachSeed(10, world =>
    {
        var busy = world.Processes[0];
        busy.Protocol.NextTimeout = 4 * GroupSimulation.Timeout;
        world.Run(15_000);
        var owned = busy.Active(world.Now).ToArray();

        busy.FrozenUntil = world.Now + (2 * GroupSimulation.Timeout);
        world.Run(15_000);

        Assert.NotEmpty(owned);
        Assert.Equal(owned, busy.Active(world.Now));
        Assert.DoesNotContain(Grants(world), static grant => grant.Claim.Unclean);
    });

    [Theory]
    [InlineData(false, ClaimTimeouts.Max)]
    [InlineData(true, 30_000)]
    public void A_process_with_a_blocked_pool_keeps_its_partitions_until_it_dies_or_the_longest_timeout_ends(bool dies, long takeover) => EachSeed(3, world =>
    {
        var (blocked, began) = (world.Processes[0], world.Now);
        (blocked.FrozenUntil, world.BlockedSession) = (long.MaxValue, blocked.Protocol.Session);
        world.Run(30_000);
        if (dies)
        {
            world.BlockedSession = null;
        }

        world.Run(ClaimTimeouts.Max, () => world.IsServed);

        Assert.InRange(world.Now - began, takeover - 1500, takeover + GroupSimulation.Timeout);
    });

    [Theory]
    [InlineData(0, false)] // it has lost the server
    [InlineData(500, true)]
    public void A_process_counts_as_blocked_until_its_pool_has_been_free_for_a_timeout(long poolDelay, bool isBlocked)
    {
        var timeouts = new ClaimTimeouts(4000);

        timeouts.Lapsed(3000, 4000, poolDelay, hasEndedHandler: true);
        timeouts.Observe(60_000, poolDelay: 0);
        timeouts.Observe(63_999, poolDelay: 0);
        Assert.Equal(isBlocked, timeouts.IsBlocked);

        timeouts.Observe(64_000, poolDelay: 0);
        Assert.False(timeouts.IsBlocked);
    }

    [Theory]
    [InlineData(true, 16_000)]
    [InlineData(false, 4000)]
    public void The_timeout_grows_when_a_lapse_cancels_handlers_and_returns_after_a_calm_time(bool hasEndedHandler, long grown)
    {
        var timeouts = new ClaimTimeouts(4000);

        // Each partition reports the same lapse.
        Array.ForEach([false, hasEndedHandler, hasEndedHandler], had => timeouts.Lapsed(10_000, 4000, poolDelay: 0, had));
        timeouts.Observe(10_000 + ClaimTimeouts.CalmTime - 1, poolDelay: 0);
        Assert.Equal(grown, timeouts.Current);

        timeouts.Observe(10_000 + ClaimTimeouts.CalmTime, poolDelay: 0);
        Assert.Equal(4000, timeouts.Current);
    }

    [Theory]
    [InlineData(4000)]
    [InlineData(16_000)] // a handler still runs, so the session has not changed
    public void A_return_to_the_normal_timeout_is_given_up_if_it_waits_for_a_handler(long ofSession)
    {
        const long Calm = ClaimTimeouts.CalmTime;
        var timeouts = new ClaimTimeouts(4000);
        timeouts.Lapsed(0, 4000, poolDelay: 0, hasEndedHandler: true);
        timeouts.Observe(Calm, poolDelay: 0);
        timeouts.ObserveSession(Calm, 16_000);

        timeouts.ObserveSession(Calm + ClaimTimeouts.ReturnTime, ofSession);
        timeouts.Observe(2 * Calm, poolDelay: 0);

        Assert.Equal(ofSession, timeouts.Current);
    }

    [Theory]
    [InlineData("here", "here", "2", true)]
    [InlineData("here", "here", "1", false)]
    [InlineData("here", "on a copy", "2", false)]
    [InlineData(null, null, "2", false)]
    public void Only_another_process_with_the_same_lock_knows_that_a_session_has_ended(string? place, string? laterPlace, string laterProcess, bool knows)
        => Assert.Equal(knows, new GroupSessionIds(laterPlace, laterProcess).IsOfFormerProcess(new GroupSessionIds(place, "1").Next()));

    [Fact]
    public void An_entry_that_arrives_after_the_last_member_has_left_does_not_renew_the_session()
    {
        var (sessions, member) = (0, new LocalMember("jobs", "workers", "a/1") { Partitions = 1 });
        var participant = new GroupParticipant(4000, () => $"s{++sessions}");
        participant.Add(member);
        participant.Load(0, new GroupState());
        var first = participant.TakeEntry(0)!;
        member.IsLeaving = true;

        Assert.True(participant.TryEnd(1));
        participant.Acknowledge(first);
        participant.Apply(2, 0, first, 100);

        Assert.Equal(long.MinValue, participant.FreshUntil);
    }

    private static Grant[] Grants(GroupSimulation world) => [.. world.Processes.SelectMany(process => process.Active(world.Now))];

    private static GroupState Apply(params string[] entries)
    {
        var state = new GroupState();
        Array.ForEach(entries, entry => state.Apply(state.Next, GroupEntry.Parse(Encoding.UTF8.GetBytes(entry))));
        return state;
    }

    /// <summary>Runs a scenario on three processes that have divided the partitions.</summary>
    private static void EachSeed(int seeds, Action<GroupSimulation> scenario, [CallerMemberName] string test = "") => Simulate.EachSeed(seeds, seed =>
    {
        var world = new GroupSimulation((int)seed);
        _ = (world.Start(), world.Start(), world.Start());
        world.Run(5000 + ((int)seed % 50 * 20));
        Assert.True(world.IsServed);
        scenario(world);
    }, test);
}

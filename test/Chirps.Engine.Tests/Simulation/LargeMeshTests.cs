using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Wire;
using Chirps.Simulation;
using Xunit.Abstractions;

namespace Chirps.Tests.Simulation;

/// <summary>A large mesh gossips less. A rollout has several changes for each member, so its cost is that of one change times the square of the members.</summary>
public sealed class LargeMeshTests(ITestOutputHelper output)
{
    private static readonly TimeSpan _window = TimeSpan.FromSeconds(4);
    private static readonly MessageKind[] _newsKinds = [MessageKind.Gossip, MessageKind.StateSummary, MessageKind.StateDigest, MessageKind.StateDelta];

    [Fact]
    [Trait("Group", "histories")]
    public void A_change_reaches_all_members_with_few_datagrams()
    {
        const int Newcomer = 128;
        var world = Settled(seed: 1, members: 128);
        var idle = Datagrams(world, static _ => true, seconds: 0.1);

        var write = Datagrams(world.Set(1, "key", "second"), node => Has(node, world.Nodes[1], "second"), seconds: 0.2) - idle;
        world.Start(Newcomer, 0).Set(Newcomer, "key", "new");
        var join = Datagrams(world, node => Has(node, world.Nodes[Newcomer], "new") && Has(node, world.Nodes[1], "second"), seconds: 0.5) - idle;
        var leave = Datagrams(world.Leave(2), node => node.StatusOf(world.Nodes[2]) == MemberStatus.Left, seconds: 0.1) - idle;
        var crash = Datagrams(world.Crash(3), node => node.StatusOf(world.Nodes[3]) == MemberStatus.Dead, seconds: 3) - idle;

        var figures = $"datagrams for each member: write {write:F1}, join {join:F1}, leave {leave:F1}, crash {crash:F1}";
        output.WriteLine(figures);
        Assert.True(write < 7 && join < 10 && leave < 1 && crash < 30, figures);
    }

    [Theory]
    [InlineData(0.05, 3)]
    [InlineData(0.2, 8)]
    public void Changes_reach_all_members_although_packets_are_lost(double loss, int limit) => Simulate.EachSeed(4, seed =>
    {
        const int Newcomer = 48;
        var world = Settled(seed, members: 48);
        world.Invariants.NoFalseDeaths = true;
        world.Network.Link = SimLink.Healthy with { Loss = loss };

        var write = Seconds(world.Set(1, "key", "second"), node => Has(node, world.Nodes[1], "second"), limit);
        var join = Seconds(world.Start(Newcomer, 0), node => node.StatusOf(world.Nodes[Newcomer]) is not null, limit);
        var leave = Seconds(world.Leave(2), node => node.StatusOf(world.Nodes[2]) is MemberStatus.Left or null, limit);
        var crash = Seconds(world.Crash(3), node => node.StatusOf(world.Nodes[3]) is MemberStatus.Dead or null, limit);

        output.WriteLine($"known to all: write {write:F1} s, join {join:F1} s, leave {leave:F1} s, crash {crash:F1} s");
    });

    [Theory]
    [InlineData(16)]
    [InlineData(30)]
    [Trait("Group", "histories")]
    public void Many_members_that_crash_together_are_declared_dead(int crashed) => Simulate.EachSeed(4, seed =>
    {
        var world = Settled(seed, members: 64);
        world.Invariants.NoFalseDeaths = true;
        var victims = world.Nodes.Take(crashed).ToList();
        victims.ForEach(victim => world.Crash(victim.Index));

        var seconds = Seconds(world, node => victims.TrueForAll(victim => node.StatusOf(victim) == MemberStatus.Dead), limit: 3);

        output.WriteLine($"known to all after {seconds:F1} s");
    });

    [Fact]
    public void Key_values_arrive_after_a_partition_after_a_restart_and_behind_a_large_write() => Simulate.EachSeed(2, seed =>
    {
        var world = Settled(seed, members: 40).Partition(5).RunFor(TimeSpan.FromSeconds(15));
        var members = world.Running.ToList();
        members.ForEach(member => world.Set(member.Index, "key", "apart"));
        world.RunFor(_window).Network.Heal();
        var healed = Seconds(world, node => members.TrueForAll(owner => Has(node, owner, "apart")), limit: 10);

        var restart = Seconds(world.Crash(7).Start(7, 0).Set(7, "key", "again"), node => Has(node, members[7], "again") && Has(node, members[8], "apart"), limit: 2);

        for (var key = 0; key < 300; key++)
        {
            world.Set(9, $"large-{key}", new string('x', 1000));
        }

        var large = Seconds(world.Set(9, "key", "last"), node => Has(node, members[9], "last"), limit: 5);
        output.WriteLine($"known to all: partition {healed:F1} s, restart {restart:F1} s, large {large:F1} s");
    });

    [Theory]
    [InlineData(8)]
    [InlineData(64)]
    public void The_last_write_of_a_crashed_member_reaches_those_that_missed_it(int members) => Simulate.EachSeed(4, seed =>
    {
        const int Owner = 1;
        var world = Settled(seed, members);
        for (var node = members / 2; node < members; node++)
        {
            world.Network.Cut(Owner, node);
        }

        world.Set(Owner, "key", "last").RunFor(TimeSpan.FromSeconds(0.25)).Crash(Owner);

        Seconds(world, node => Has(node, world.Nodes[Owner], "last"), limit: 15);
    });

    [Fact]
    public void A_slow_new_member_is_not_dialed_by_all_at_once()
    {
        const int Newcomer = 96;
        var world = Settled(seed: 1, members: 96).Start(Newcomer, 0);
        var newcomer = world.Nodes[Newcomer];
        world.RunUntil(w => w.Nodes[0].StatusOf(newcomer) is not null, _window).Pause(Newcomer, _window).RunFor(_window * 0.99);

        // The members that it has reached already have a connection.
        var unreached = world.Running.Where(node => node.StatusOf(newcomer) is null).Select(static node => node.Index).ToList();
        var dialing = unreached.Intersect(newcomer.WaitingSenders).Count();
        Assert.True(dialing < unreached.Count / 4, $"{dialing} of {unreached.Count} members have dialed");
        world.RunUntil(static w => w.HasOneView, TimeSpan.FromSeconds(3));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public void Short_pauses_cause_no_suspicion(int membersWithoutPath) => Simulate.EachSeed(2, seed =>
    {
        const int Paused = 20;
        var world = Settled(seed, members: 48);
        for (var node = 0; node < membersWithoutPath; node++)
        {
            world.Network.Cut(Paused, node);
        }

        for (var pause = 0; pause < 40; pause++)
        {
            world.Pause(Paused, TimeSpan.FromSeconds(0.5)).RunFor(TimeSpan.FromSeconds(1.5));
        }

        Assert.DoesNotContain(world.Running.SelectMany(static node => node.Changes), static change => change.NewStatus == MemberStatus.Suspect);
    });

    [Fact]
    public void A_new_member_that_receives_nothing_during_its_first_handshakes_does_not_accuse_its_seed() => Simulate.EachSeed(3, seed =>
    {
        const int Newcomer = 48;
        var world = Settled(seed, members: 48).Start(Newcomer, 0);
        for (var node = 1; node < Newcomer; node++)
        {
            world.Network.Cut(node, Newcomer);
        }

        world.RunFor(TimeSpan.FromSeconds(0.5)).Network.Cut(0, Newcomer);
        world.RunFor(TimeSpan.FromSeconds(1.2));

        Assert.Equal(MemberStatus.Alive, world.Nodes[Newcomer].StatusOf(world.Nodes[0]));
    });

    [Fact]
    public void A_member_that_misses_the_announcement_of_a_leave_learns_of_it_soon() => Simulate.EachSeed(8, seed =>
    {
        var world = Settled(seed, members: 48);
        world.Network.Cut(2, 7);

        Seconds(world.Leave(2), node => node.StatusOf(world.Nodes[2]) == MemberStatus.Left, limit: 3);
    });

    [Fact]
    public void Members_that_stall_together_in_a_busy_mesh_are_not_declared_dead() => Simulate.EachSeed(3, seed =>
    {
        var world = RecentlyBusy(seed, members: 48);
        for (var node = 0; node < 8; node++)
        {
            world.Pause(node, TimeSpan.FromSeconds(3));
        }

        Assert.DoesNotContain(world.RunFor(TimeSpan.FromSeconds(10)).Running.SelectMany(static node => node.Changes), static change => change.NewStatus == MemberStatus.Dead);
    });

    [Fact]
    public void A_new_member_that_stalls_in_a_busy_mesh_is_not_declared_dead() => Simulate.EachSeed(3, seed =>
    {
        const int Newcomer = 48;
        var world = RecentlyBusy(seed, members: 48).Start(Newcomer, 0);

        world.RunUntil(static w => w.HasOneView, _window).Pause(Newcomer, TimeSpan.FromSeconds(12)).RunFor(TimeSpan.FromSeconds(15));

        Assert.DoesNotContain(world.Running.SelectMany(static node => node.Changes), static change => change.NewStatus == MemberStatus.Dead);
    });

    [Fact]
    public void After_several_false_suspicions_a_member_has_more_time_until_the_mesh_is_calm() => Simulate.EachSeed(3, seed =>
    {
        var world = Settled(seed, members: 48);
        world.Invariants.NoFalseDeaths = true;
        for (var node = 0; node < 12; node++)
        {
            world.Pause(node, TimeSpan.FromSeconds(1.1)).RunFor(TimeSpan.FromSeconds(0.1));
        }

        world.RunFor(TimeSpan.FromSeconds(1)).Pause(20, TimeSpan.FromSeconds(2.5)).RunFor(TimeSpan.FromSeconds(20));

        Assert.DoesNotContain(world.Running.SelectMany(static node => node.Changes), static change => change.NewStatus == MemberStatus.Dead);
        Seconds(world.Crash(30), node => node.StatusOf(world.Nodes[30]) == MemberStatus.Dead, limit: 3);
    });

    /// <summary>Returns a mesh whose members each have a key, and one more node that is not started.</summary>
    private static SimWorld Settled(ulong seed, int members)
    {
        var world = new SimWorld(seed, members + 1);
        for (var node = 0; node < members; node++)
        {
            world.Start(node, node == 0 ? [] : [0]).Set(node, "key", "first");
        }

        return world.RunUntil(static w => w.HasOneView, TimeSpan.FromSeconds(10)).RunFor(TimeSpan.FromSeconds(25));
    }

    /// <summary>Returns a mesh whose members have seen late answers.</summary>
    private static SimWorld RecentlyBusy(ulong seed, int members)
    {
        var world = Settled(seed, members);
        world.Invariants.NoFalseDeaths = true;
        for (var pause = 0; pause < members * 40; pause++)
        {
            world.Pause(pause % members, TimeSpan.FromSeconds(0.2)).RunFor(TimeSpan.FromSeconds(0.02));
        }

        return world.RunFor(TimeSpan.FromSeconds(10));
    }

    private static bool Has(SimNode node, SimNode owner, string value)
        => node.Engine.TryGetState(owner.Id, out var view) && view.Find("key") is { } entry && Ascii.Equals(entry.Value.Span, value);

    /// <summary>Returns the time until all nodes know of a change. Fails at the limit.</summary>
    private static double Seconds(SimWorld world, Func<SimNode, bool> knows, double limit)
    {
        var start = world.Now;
        return (world.RunUntil(w => w.Running.All(knows), TimeSpan.FromSeconds(limit)).Now - start).TotalSeconds;
    }

    /// <summary>Waits until all nodes know of a change, and returns the datagrams for each of them in the whole window.</summary>
    private static double Datagrams(SimWorld world, Func<SimNode, bool> knows, double seconds)
    {
        var before = Sent(world);
        world.RunFor(_window - TimeSpan.FromSeconds(Seconds(world, knows, seconds)));
        return (double)(Sent(world) - before) / world.Running.Count();
    }

    private static long Sent(SimWorld world) => world.Nodes.Where(static node => node.Engine is not null).Sum(static node => _newsKinds.Sum(node.Engine.Counters.Sent));
}

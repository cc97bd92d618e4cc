using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Wire;
using Chirps.Simulation;
using Chirps.Tests.Membership;
using Xunit.Abstractions;

namespace Chirps.Tests.Simulation;

public sealed class StateTests(ITestOutputHelper output)
{
    private static readonly int[] _survivors = [0, 1, 2, 4];
    private static readonly int[] _others = [0, 2, 4];

    [Fact]
    public void A_key_written_anywhere_is_soon_everywhere()
    {
        var durations = new List<double>();
        Simulate.EachWorld(
            Simulate.Times(20),
            seed => new SimWorld(seed, 30),
            world =>
            {
                world.Form().RunFor(TimeSpan.FromSeconds(3)).Set(7, "color", "green");
                var start = world.Now;
                world.RunUntil(w => w.AllRead(7, "color", "green"), TimeSpan.FromSeconds(3));
                durations.Add((world.Now - start).TotalSeconds);
            });
        output.WriteLine($"30 nodes, a key written reaches all: max {durations.Max():F2} s, mean {durations.Average():F2} s");
        Assert.True(durations.Max() < 1);
    }

    [Fact]
    [Trait("Group", "simulations")]
    public void A_new_member_gets_a_thousand_keys_of_a_hundred_nodes_within_five_seconds()
    {
        Simulate.EachWorld(
            Simulate.Times(2),
            seed => new SimWorld(seed, 101),
            world =>
            {
                Enumerable.Range(0, 100).ToList().ForEach(index => world.Start(index, index == 0 ? [] : [0]));
                world.RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(20));
                for (var key = 0; key < 1_000; key++)
                {
                    world.Set(key % 100, $"service/{key}", $"value of key {key}");
                }

                world.RunUntil(w => w.HoldsAll(3), TimeSpan.FromSeconds(20)).RunFor(TimeSpan.FromSeconds(5));
                var start = world.Now;
                world.Start(100, 0).RunUntil(w => w.HoldsAll(100), TimeSpan.FromSeconds(10));
                var taken = world.Now - start;
                output.WriteLine($"seed {world.Seed}: a newcomer holds 1,000 keys of 100 nodes after {taken.TotalSeconds:F2} s");
                Assert.True(taken < TimeSpan.FromSeconds(5), $"{taken}");
            });
    }

    [Fact]
    public void A_large_state_does_not_delay_small_ones_for_a_new_member() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 8),
        world =>
        {
            Enumerable.Range(0, 7).ToList().ForEach(index => world.Start(index, index == 0 ? [] : [0]));
            world.RunUntil(w => w.Running.Count() == 7 && w.HasOneView, TimeSpan.FromSeconds(20));
            Enumerable.Range(0, 400).ToList().ForEach(key => world.Set(1, $"big/{key}", new string('x', 1_000)));
            Enumerable.Range(2, 5).ToList().ForEach(index => world.Set(index, "small", "s"));
            world.RunUntil(w => w.Running.All(node => w.HoldsAll(node.Index)), TimeSpan.FromSeconds(20));

            world.Start(7, 0).RunUntil(w => Enumerable.Range(2, 5).All(index => Read(w.Nodes[7], w.Nodes[index], "small") == "s"), TimeSpan.FromMilliseconds(300));

            world.RunUntil(w => w.HoldsAll(7), TimeSpan.FromSeconds(1));
        });

    [Fact]
    public void A_value_larger_than_any_datagram_arrives_over_a_stream() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Set(1, "before", "b").Set(1, "large", new string('x', 65_536)).Set(1, "after", "a");

            world.RunUntil(w => w.AllRead(1, "after", "a"), TimeSpan.FromSeconds(10));

            Assert.All(world.Running, node => Assert.Equal(65_536, Read(node, world.Nodes[1], "large")!.Length));
        });

    [Fact]
    public void Deletions_reach_all_members_and_are_forgotten_after_the_grace_period() => Simulate.EachWorld(
        10,
        seed => new SimWorld(seed, 5, settings: SwimSettings.Lan with { State = new StateSettings { KeyGrace = TimeSpan.FromSeconds(10) } }),
        world =>
        {
            world.Form().Set(1, "gone", "x").Set(1, "kept", "y").RunUntil(w => w.AllRead(1, "gone", "x"), TimeSpan.FromSeconds(5));

            world.Do(1, engine => engine.Delete(world.Now, "gone")).RunUntil(w => w.AllRead(1, "gone", null), TimeSpan.FromSeconds(2));
            world.RunFor(TimeSpan.FromSeconds(15));

            Assert.All(world.Nodes, node => Assert.Equal(StateSettings.KeyOverheadBytes + 5, node.Engine.StateBytes));
            Assert.Equal("y", Read(world.Nodes[4], world.Nodes[1], "kept"));
        });

    [Fact]
    public void A_node_that_was_away_longer_than_deletions_are_remembered_drops_what_was_deleted_meanwhile() => Simulate.EachWorld(
        10,
        seed => new SimWorld(seed, 5, settings: SwimSettings.Lan with { State = new StateSettings { KeyGrace = TimeSpan.FromSeconds(5) } }),
        world =>
        {
            world.Form().Set(0, "gone", "x").Set(0, "kept", "y").RunUntil(w => w.AllRead(0, "kept", "y"), TimeSpan.FromSeconds(5));

            world.Partition(1).RunFor(TimeSpan.FromSeconds(2));
            world.Do(0, engine => engine.Delete(world.Now, "gone")).RunFor(TimeSpan.FromSeconds(10)).Set(0, "new", "z");
            world.StopFaults().RunUntil(w => w.AllRead(0, "new", "z") && w.AllRead(0, "gone", null) && w.AllRead(0, "kept", "y"), TimeSpan.FromSeconds(20));

            Assert.Contains(world.Nodes[4].StateChanges, change => change.Kind == StateChangeKind.Reset);
        });

    [Fact]
    public void A_restarted_node_begins_with_an_empty_state() => Simulate.EachWorld(
        10,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Set(3, "old", "x").RunUntil(w => w.AllRead(3, "old", "x"), TimeSpan.FromSeconds(5));

            world.Crash(3).Start(3, 0).Set(3, "new", "y").RunUntil(w => w.AllRead(3, "new", "y"), TimeSpan.FromSeconds(5));

            Assert.True(world.AllRead(3, "old", null));
        });

    [Fact]
    public void States_agree_after_a_swarm_of_faults() => Simulate.EachWorld(
        Simulate.Times(40),
        seed => new SimWorld(seed, 7, FaultPlan.Swarm(seed)),
        world =>
        {
            world.Form().StartFaults();
            for (var write = 0; write < 60; write++)
            {
                world.RunFor(TimeSpan.FromMilliseconds(200));
                var node = world.Chance.Next(7);
                if (world.Nodes[node] is { IsRunning: true, IsPaused: false })
                {
                    world.Do(node, engine => _ = world.Chance.Next(4) == 0
                        ? engine.Delete(world.Now, $"key/{world.Chance.Next(5)}")
                        : engine.Set(world.Now, $"key/{world.Chance.Next(5)}", Encoding.UTF8.GetBytes(new string('v', world.Chance.Next(600)))));
                }
            }

            world.StopFaults().RunFor(TimeSpan.FromSeconds(7)).RunUntil(w => w.HasOneView && w.Running.All(node => w.HoldsAll(node.Index)), TimeSpan.FromMinutes(1));
        });

    [Fact]
    public void Digests_larger_than_a_datagram_are_split() => Simulate.EachWorld(
        2,
        // chitchat sends the digest whole and fails beyond one datagram.
        seed => new SimWorld(seed, 60, settings: SwimSettings.Lan with { DatagramBytesMax = 600 }),
        world =>
        {
            world.Form(30);
            for (var index = 0; index < 60; index++)
            {
                world.Set(index, "key", $"value {index}");
            }

            world.RunUntil(w => w.Running.All(node => w.HoldsAll(node.Index)), TimeSpan.FromSeconds(10));
        });

    [Fact]
    public void The_state_of_the_dead_is_dropped_after_its_grace_period_and_does_not_come_back() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 5, settings: SwimSettings.Lan with { State = new StateSettings { DeadGrace = TimeSpan.FromSeconds(20) } }),
        world =>
        {
            world.Form().Set(3, "key", "x").RunUntil(w => w.AllRead(3, "key", "x"), TimeSpan.FromSeconds(5));

            world.Crash(3).RunFor(TimeSpan.FromSeconds(10));
            Assert.True(world.AllRead(3, "key", "x"));
            world.RunFor(TimeSpan.FromSeconds(80));

            Assert.True(world.AllRead(3, "key", null));
            Assert.All(world.Running, node => Assert.Equal(0, node.Engine.StateBytes));
        });

    [Fact]
    public void The_key_values_of_the_dead_outlive_a_restart_of_all_others() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Set(3, "position", "42").RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(5));
            world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));

            foreach (var index in _survivors)
            {
                world.Crash(index).Start(index, index == 0 ? 1 : 0).RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(3));
            }

            world.RunUntil(w => w.Running.All(node => node.Engine.TryGetState(w.Nodes[3].Id, out var state) && state.IsOwnWord), TimeSpan.FromSeconds(3));
            world.Start(3, 0).RunUntil(w => w.HasOneView && w.AllRead(3, "position", null), TimeSpan.FromSeconds(5));
        });

    [Theory]
    [InlineData(MemberStatus.Alive, 200)]
    [InlineData(MemberStatus.Alive, 400)] // the suspicion begins after the new member has joined
    [InlineData(MemberStatus.Suspect, 200)]
    [InlineData(MemberStatus.Dead, 200)]
    public void A_new_member_awaits_the_key_values_of_a_crashed_one_whatever_its_seed_believes(MemberStatus belief, int periodMilliseconds) => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5, settings: SwimSettings.Lan with { Period = TimeSpan.FromMilliseconds(periodMilliseconds) }),
        world =>
        {
            world.Form().Leave(4).Set(3, "position", "42").RunFor(TimeSpan.FromSeconds(5));
            world.Crash(3).RunUntil(w => w.Nodes[0].Engine.TryGetMember(w.Nodes[3].Id, out var member) && member.Status == belief, TimeSpan.FromSeconds(5));

            world.Start(4, 0).RunUntil(w => w.Nodes[4].Engine is { IsJoined: true, AwaitsStates: false }, TimeSpan.FromSeconds(10));

            Assert.True(world.AllRead(3, "position", "42"));
        });

    [Fact]
    public void A_new_member_of_a_calm_mesh_awaits_no_key_values_for_long() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Set(3, "position", "42").RunFor(TimeSpan.FromSeconds(1)).Leave(2).Leave(3).Leave(4).RunFor(TimeSpan.FromSeconds(5));

            world.Start(4, 0).Set(4, "position", "1").RunFor(TimeSpan.FromSeconds(0.5));

            Assert.True(world.Nodes[4].Engine is { IsJoined: true, AwaitsStates: false });
        });

    [Theory]
    [InlineData(0)]
    [InlineData(0.2)]
    [InlineData(2)]
    public void A_large_state_is_soon_everywhere_although_datagrams_overtake_each_other(double jitterMilliseconds)
    {
        var slowest = TimeSpan.Zero;
        Simulate.EachWorld(3, seed => new SimWorld(seed, 5), world =>
        {
            world.Form();
            world.Network.Link = world.Network.Link with { Jitter = TimeSpan.FromMilliseconds(jitterMilliseconds) };
            var start = world.Now;
            for (var key = 0; key < 900; key++)
            {
                world.Set(1, $"key{key}", new string('x', 1_000));
            }

            world.RunUntil(w => w.Running.All(node => w.HoldsAll(node.Index)), TimeSpan.FromMinutes(2));
            if (world.Now - start > slowest)
            {
                slowest = world.Now - start;
            }
        });
        output.WriteLine($"0.9 MB in 900 keys, jitter {jitterMilliseconds} ms: everywhere after {slowest.TotalSeconds:F2} s");
        Assert.InRange(slowest.TotalSeconds, 0, 5);
    }

    [Fact]
    public void A_member_cannot_write_in_the_name_of_another() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Set(3, "key", "true").RunUntil(w => w.AllRead(3, "key", "true"), TimeSpan.FromSeconds(5));
            var (liar, owner) = (world.Nodes[1], world.Nodes[3]);
            var forged = new NodeState(owner.Id, owner.Id.ToUtf8(), owner.Engine.Self.Generation);
            forged.Put(new StateSlot("key", "key"u8.ToArray(), "false"u8.ToArray(), 1_000, StateKeyStatus.Set, world.Now));
            var bytes = new byte[200];
            var writer = new ByteWriter(bytes);
            var from = 0UL;
            forged.WriteDelta(ref writer, ref from);
            var datagram = EngineUnderTest.Write(
                MessageKind.StateDelta, liar.Id.ToString(), 0, cluster: "sim", generation: liar.Engine.Self.Generation.Value, facts: bytes[..writer.Written]);

            foreach (var index in _others)
            {
                world.Do(index, engine => engine.Receive(world.Now, new PeerSource(liar.Id, liar.Address), datagram));
            }

            Assert.True(world.AllRead(3, "key", "true"));
            world.Set(3, "key", "new").RunUntil(w => w.AllRead(3, "key", "new"), TimeSpan.FromSeconds(1));
        });

    [Fact]
    public void A_node_that_cannot_reach_an_owner_reads_relayed_key_values_until_it_can() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form();
            world.Network.Cut(3, 0);
            world.Network.Cut(0, 3);
            world.Set(3, "key", "value").RunUntil(w => w.AllRead(3, "key", "value"), TimeSpan.FromSeconds(20));
            world.StopFaults().RunUntil(w => w.Nodes[0].Engine.TryGetState(w.Nodes[3].Id, out var state) && state.IsOwnWord && w.AllRead(3, "key", "value"), TimeSpan.FromSeconds(20));
        });

    [Fact]
    public void A_key_with_a_lifetime_expires_on_every_node() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form().Do(2, engine => engine.SetWithTtl(world.Now, "lease", "held"u8, TimeSpan.FromSeconds(3)));
            world.RunUntil(w => w.AllRead(2, "lease", "held"), TimeSpan.FromSeconds(2)).RunFor(TimeSpan.FromSeconds(4));

            Assert.True(world.AllRead(2, "lease", null));
        });

    [Fact]
    public void Nodes_become_ready_by_their_state_and_are_not_ready_after_their_death() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 4, settings: SwimSettings.Lan with { State = new StateSettings { IsReady = state => state.Find("ready") is not null } }),
        world =>
        {
            world.Form();
            var (watcher, watched) = (world.Nodes[0], world.Nodes[2].Id);
            Assert.False(watcher.Engine.IsReady(watched));

            world.Set(2, "ready", "yes").RunUntil(w => w.Nodes[0].Engine.IsReady(watched), TimeSpan.FromSeconds(2));
            world.Crash(2).RunUntil(w => !w.Nodes[0].Engine.IsReady(watched), TimeSpan.FromSeconds(5));

            Assert.Equal(
                [StateChangeKind.Ready, StateChangeKind.NotReady],
                watcher.StateChanges.Where(change => change.Kind >= StateChangeKind.Ready).Select(change => change.Kind));
        });

    private static string? Read(SimNode reader, SimNode owner, string key) => Worlds.Read(reader, owner, key);
}

using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Wire;
using Chirps.Simulation;
using Chirps.Tests.Membership;
using Xunit.Abstractions;

namespace Chirps.Tests.Simulation;

/// <summary>Which key-values of nodes that are gone a new member accepts.</summary>
public sealed class SignedStateTests(ITestOutputHelper output)
{
    private static readonly int[] _survivors = [0, 1, 2, 4];

    [Fact]
    public void A_node_that_crashes_while_it_writes_loses_at_most_one_gossip_interval()
    {
        var lost = new List<int>();
        Simulate.EachWorld(Simulate.Times(20), seed => new SimWorld(seed, 5), world =>
        {
            world.Form().Set(3, "role", "leader").RunFor(TimeSpan.FromSeconds(1));
            var last = 0;
            for (; last < 100 + world.Chance.Next(50); last++)
            {
                world.Set(3, "position", $"{last + 1}").RunFor(TimeSpan.FromMilliseconds(10));
            }

            world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
            RestartAll(world);

            Assert.All(world.Running, node => Assert.Equal("leader", Worlds.Read(node, world.Nodes[3], "role")));
            lost.AddRange(world.Running.Select(node => last - int.Parse(Worlds.Read(node, world.Nodes[3], "position")!)));
        });
        output.WriteLine($"a write each 10 ms: the last {lost.Max()} at most, {lost.Average():F1} on average are lost");
        Assert.InRange(lost.Max(), 0, 50);
    }

    [Fact]
    public void What_is_written_just_before_a_node_leaves_outlives_it() => Simulate.EachWorld(20, seed => new SimWorld(seed, 5), world =>
    {
        world.Form().Set(3, "position", "1").RunFor(TimeSpan.FromSeconds(3));
        world.Set(3, "position", "2").RunFor(TimeSpan.FromMilliseconds(20));
        world.Set(3, "position", "3").Leave(3).RunUntil(w => !w.Nodes[3].IsRunning, TimeSpan.FromSeconds(5));
        RestartAll(world);

        Assert.True(world.AllRead(3, "position", "3"));
    });

    [Fact]
    public void A_member_that_forges_the_key_values_of_a_dead_one_is_refused_and_reported_once() => Simulate.EachWorld(20, seed => new SimWorld(seed, 5), world =>
    {
        world.Form().Set(3, "position", "42").RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(5));
        world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
        world.Crash(2).Start(2, 0).RunUntil(w => w.HasOneView && Proven(w, 2), TimeSpan.FromSeconds(5));

        var reports = new List<UnprovenState>();
        foreach (var index in (int[])[0, 2, 4, 0, 2, 4])
        {
            world.Do(index, engine => engine.Receive(world.Now, new PeerSource(world.Nodes[1].Id, world.Nodes[1].Address), Forged(world, 1, 3)));
            world.RunFor(TimeSpan.FromSeconds(4));
        }

        foreach (var node in world.Running)
        {
            while (node.Engine.TryDequeueUnprovenState(out var report))
            {
                reports.Add(report);
            }
        }

        Assert.True(world.AllRead(3, "position", "42"));
        Assert.Equal(3, reports.Count);
        Assert.All(reports, report => Assert.Equal((world.Nodes[3].Id, world.Nodes[1].Id), (report.Owner, report.Teller)));
    });

    [Theory]
    [InlineData(1_000)] // each key fits into a datagram, but not both
    [InlineData(5_000)]
    public void A_member_that_cannot_reach_an_owner_gets_its_large_writes_from_others(int bytes) => Simulate.EachWorld(10, seed => new SimWorld(seed, 5), world =>
    {
        world.Form().Set(3, "position", "1").RunUntil(w => w.AllRead(3, "position", "1"), TimeSpan.FromSeconds(5));
        world.Network.Cut(3, 2);
        world.Network.Cut(2, 3);

        world.Set(3, "first", new string('x', bytes)).Set(3, "second", new string('x', bytes)).Set(3, "position", "2");

        world.RunUntil(w => w.AllRead(3, "position", "2"), TimeSpan.FromSeconds(20));
        AssertNobodyIsReported(world);
    });

    [Fact]
    public void No_honest_member_is_reported_when_an_owner_pauses_or_crashes_while_its_writes_spread() => Simulate.EachWorld(Simulate.Times(300), seed => new SimWorld(seed, 5), world =>
    {
        world.Form();
        WriteRandomly(world).RunFor(TimeSpan.FromSeconds(world.Chance.Next(2)));
        world.Network.Link = SimLink.Healthy with { Loss = world.Chance.Next(3) * 0.2 };
        WriteRandomly(world);

        _ = world.Chance.Next(2) == 0 ? world.Crash(3) : world.Pause(3, TimeSpan.FromSeconds(world.Chance.Next(15)));
        world.Network.Link = SimLink.Healthy;
        world.RunFor(TimeSpan.FromSeconds(20));

        AssertNobodyIsReported(world);
    });

    [Fact]
    public void A_new_member_that_receives_forged_key_values_first_is_soon_corrected() => Simulate.EachWorld(20, seed => new SimWorld(seed, 5), world =>
    {
        world.Form().Set(3, "position", "42").RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(5));
        world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
        var forged = Forged(world, 1, 3);
        world.Crash(2).Start(2, 0).RunUntil(w => w.Nodes[2].Engine.TryGetState(w.Nodes[3].Id, out _), TimeSpan.FromSeconds(5));

        world.Do(2, engine => engine.Receive(world.Now, new PeerSource(world.Nodes[1].Id, world.Nodes[1].Address), forged));

        world.RunUntil(w => Proven(w, 2) && w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(10));
    });

    [Fact]
    public void New_members_get_the_key_values_of_the_dead_as_long_as_they_are_kept_and_keep_them_no_longer_than_others() => Simulate.EachWorld(
        10,
        seed => new SimWorld(seed, 5, settings: SwimSettings.Lan with { State = new StateSettings { DeadGrace = TimeSpan.FromSeconds(40), KeyGrace = TimeSpan.FromSeconds(10) } }),
        world =>
        {
            world.Form().Set(3, "position", "42").RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(5));
            world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
            var end = world.Now + TimeSpan.FromSeconds(40);

            // One after the other, repeatedly.
            for (var restart = 0; world.Now < end - TimeSpan.FromSeconds(6); restart++)
            {
                var index = _survivors[restart % 4];
                world.Crash(index).Start(index, index == 0 ? 1 : 0).RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(3)).RunFor(TimeSpan.FromSeconds(2));
            }

            world.RunFor(end - world.Now + TimeSpan.FromSeconds(5));
            Assert.True(world.AllRead(3, "position", null));
        });

    [Fact]
    public void The_key_values_of_a_node_that_does_not_sign_stay_unproven_at_new_members() => Simulate.EachWorld(
        5,
        seed => new SimWorld(seed, 5) { SignerOf = index => index == 3 ? null : new SimSigner(MemberId.Parse($"node-{index}")) },
        world =>
        {
            world.Form().Set(3, "position", "42").RunUntil(w => w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(5));
            world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
            RestartAll(world);

            Assert.True(world.AllRead(3, "position", "42"));
            Assert.DoesNotContain(world.Running, node => Proven(world, node.Index));
        });

    [Fact]
    public void A_node_that_took_another_generation_signs_again() => Simulate.EachWorld(5, seed => new SimWorld(seed, 5), world =>
    {
        world.Form().RunFor(TimeSpan.FromSeconds(1));
        world.Crash(3).RunFor(TimeSpan.FromSeconds(5)).StartAs(3, new Generation(1_000), 0).Set(3, "position", "42");
        world.RunUntil(w => w.HasOneView && w.AllRead(3, "position", "42"), TimeSpan.FromSeconds(30));
        world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
        RestartAll(world);

        Assert.True(world.AllRead(3, "position", "42"));
        Assert.All(world.Running, node => Assert.True(Proven(world, node.Index)));
    });

    [Fact]
    public void A_large_state_of_the_dead_is_proven_too() => Simulate.EachWorld(5, seed => new SimWorld(seed, 5), world =>
    {
        world.Form();
        Enumerable.Range(0, 150).ToList().ForEach(key => world.Set(3, $"key{key}", new string('x', 1_000)));
        world.RunUntil(w => w.AllRead(3, "key149", new string('x', 1_000)), TimeSpan.FromSeconds(10)).RunFor(TimeSpan.FromSeconds(1));
        world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
        RestartAll(world);

        Assert.All(world.Running, node => Assert.True(Proven(world, node.Index)));
    });

    [Fact]
    public void Signatures_are_created_once_per_burst_and_verified_only_where_the_owner_is_gone()
    {
        var signers = new Dictionary<int, SimSigner>();
        Simulate.EachWorld(1, seed => new SimWorld(seed, 5) { SignerOf = index => signers[index] = new SimSigner(MemberId.Parse($"node-{index}")) }, world =>
        {
            world.Form();
            Enumerable.Range(0, 900).ToList().ForEach(key => world.Set(1, $"key{key}", "value"));
            world.RunFor(TimeSpan.FromSeconds(2));
            Assert.Equal(1, signers[1].Signatures);

            Enumerable.Range(0, 1_000).ToList().ForEach(write => world.Set(1, "position", $"{write}").RunFor(TimeSpan.FromMilliseconds(10)));
            Assert.InRange(signers[1].Signatures, 2, 103);
            Assert.Equal(0, signers.Values.Sum(signer => signer.Verifications));
        });
    }

    /// <summary>Restarts all nodes except node 3, one after the other, each once the previous one holds the key-values of node 3.</summary>
    private static void RestartAll(SimWorld world)
    {
        foreach (var index in _survivors)
        {
            world.Crash(index).Start(index, index == 0 ? 1 : 0).RunUntil(w => w.HasOneView && Holds(w, index), TimeSpan.FromSeconds(10)).RunFor(TimeSpan.FromSeconds(4));
        }
    }

    /// <summary>Lets node 3 set and delete keys of the application, and keys that are not signed by themselves.</summary>
    private static SimWorld WriteRandomly(SimWorld world)
    {
        for (var write = world.Chance.Next(12); write >= 0; write--)
        {
            var key = $"{(world.Chance.Next(4) == 0 ? "chirps/" : "")}key{world.Chance.Next(4)}";
            var value = new byte[world.Chance.Next(900)];
            Action<SwimEngine> change = world.Chance.Next(8) switch
            {
                0 => engine => engine.Delete(world.Now, key),
                1 => engine => engine.SetWithTtl(world.Now, key, value, TimeSpan.FromSeconds(1)),
                _ => engine => engine.Set(world.Now, key, value),
            };
            world.Do(3, change).RunFor(TimeSpan.FromMilliseconds(world.Chance.Next(100)));
        }

        return world;
    }

    private static void AssertNobodyIsReported(SimWorld world) => Assert.DoesNotContain(world.Running, static node => node.Engine.TryDequeueUnprovenState(out _));

    private static bool Holds(SimWorld world, int index) => world.Nodes[index].Engine.TryGetState(world.Nodes[3].Id, out var state) && state.Entries.Count > 0;

    private static bool Proven(SimWorld world, int index) =>
        world.Nodes[index].Engine.TryGetState(world.Nodes[3].Id, out var state) && state is { IsOwnWord: true, Entries.Count: > 0 };

    private static byte[] Forged(SimWorld world, int liar, int owner)
    {
        var (from, of) = (world.Nodes[liar], world.Nodes[owner]);
        var forged = new NodeState(of.Id, of.Id.ToUtf8(), of.Engine.Self.Generation);
        forged.Put(new StateSlot("position", "position"u8.ToArray(), Encoding.UTF8.GetBytes("false"), 1_000, StateKeyStatus.Set, world.Now));
        var bytes = new byte[200];
        var writer = new ByteWriter(bytes);
        var version = 0UL;
        forged.WriteDelta(ref writer, ref version);
        return EngineUnderTest.Write(MessageKind.StateDelta, from.Id.ToString(), 0, cluster: "sim", generation: from.Engine.Self.Generation.Value, facts: bytes[..writer.Written]);
    }
}

using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Engine.Wire;
using Chirps.Simulation;
using Chirps.Tests.Membership;

namespace Chirps.Tests.Simulation;

public sealed class JoinTests
{
    [Fact]
    public void Three_nodes_find_each_other_through_one_seed() => Simulate.EachWorld(200, seed => new SimWorld(seed, 3), world => world.Form(3));

    [Fact]
    public void Twenty_nodes_find_each_other_through_one_seed() => Simulate.EachWorld(20, seed => new SimWorld(seed, 20), world => world.Form(4));

    [Fact]
    [Trait("Group", "simulations")]
    public void Two_hundred_nodes_find_each_other_through_one_seed() => Simulate.EachWorld(1, seed => new SimWorld(seed, 200), world => world.Form(10));

    [Fact]
    [Trait("Group", "simulations")]
    public void Three_hundred_nodes_find_each_other_where_large_tables_take_streams() => Simulate.EachWorld(
        1,
        seed => new SimWorld(
            seed,
            300,
            settings: SwimSettings.Lan with { LargeTablesOnStreams = true, DatagramBytesMax = 600, State = new StateSettings { ValueBytesMax = 1_024, TransferBytesMax = 4_096 } }),
        world =>
        {
            world.Form(10);
            Assert.True(world.Nodes[0].Engine.Counters.Transfers > 0, "no table took a stream");
        });

    [Fact]
    public void Nodes_find_each_other_although_a_fifth_of_the_datagrams_is_lost() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Network.Link = world.Network.Link with { Loss = 0.2 };
            world.Form(60);
        });

    [Fact]
    public void A_node_whose_seed_starts_later_joins_when_it_does() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 2),
        world =>
        {
            world.Start(1, 0).RunFor(TimeSpan.FromSeconds(20));
            Assert.False(world.Nodes[1].Engine.IsJoined);
            world.Start(0).RunUntil(w => w.HasOneView && w.Nodes[1].Engine.IsJoined, TimeSpan.FromSeconds(10));
        });

    [Fact]
    public void Two_nodes_that_name_each_other_as_seed_join() => Simulate.EachWorld(
        20, seed => new SimWorld(seed, 2), world => world.Start(0, 1).Start(1, 0).RunUntil(w => w.HasOneView && w.Running.All(node => node.Engine.IsJoined), TimeSpan.FromSeconds(10)));

    /// <summary>Some nodes find each other first. Both halves must still become one mesh.</summary>
    [Fact]
    public void Nodes_that_all_restart_without_seeds_find_each_other_through_the_members_they_knew() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 10),
        world =>
        {
            world.Form();
            world.Nodes.ToList().ForEach(node => world.Crash(node.Index));
            foreach (var node in world.Nodes)
            {
                var others = world.Nodes.Where(other => other != node).Select(static other => other.Address).ToList();
                world.Schedule(world.Now + world.Chance.NextDuration(TimeSpan.FromSeconds(2)), () => world.Start(node.Index).Do(node.Index, engine => engine.Rejoin(world.Now, others)));
            }

            world.RunUntil(w => w.Running.Count() == 10 && w.HasOneView, TimeSpan.FromSeconds(7));
        });

    /// <summary>Each node reads only the records that were written before its own. Those of 20 nodes that have ended come last.</summary>
    [Fact]
    public void Twenty_nodes_that_start_at_once_form_one_mesh_through_their_records() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 40),
        world =>
        {
            var recorded = world.Nodes.Skip(20).Select(static node => node.Address).ToList();
            foreach (var node in world.Nodes.Take(20))
            {
                world.Start(node.Index).Do(node.Index, engine => engine.JoinRecorded(world.Now, [.. recorded]));
                recorded.Insert(0, node.Address);
            }

            world.RunUntil(w => w.HasOneView && w.Running.Skip(1).All(static node => node.Engine.IsJoined), TimeSpan.FromSeconds(10));
        });

    [Fact]
    public void A_node_waits_for_a_recorded_address_and_forgets_it_with_its_record()
    {
        var world = new SimWorld(1, 2).Start(0);
        var engine = world.Nodes[0].Engine;
        world.Do(0, _ => engine.JoinRecorded(world.Now, [world.Nodes[1].Address])).RunFor(TimeSpan.FromSeconds(10));
        Assert.False(engine.IsJoined);

        world.Do(0, _ => engine.JoinRecorded(world.Now, []));

        var asked = engine.Counters.JoinsSent;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal((true, asked), (engine.IsJoined, engine.Counters.JoinsSent));
    }

    [Fact]
    public void A_listed_seed_outlasts_its_record_and_keeps_the_only_recorded_node_waiting()
    {
        var world = new SimWorld(1, 2).Start(0, 1);
        world.Do(0, engine => engine.JoinRecorded(world.Now, [world.Nodes[1].Address]));

        world.Do(0, engine => engine.JoinRecorded(world.Now, []));

        world.RunFor(TimeSpan.FromSeconds(10));
        Assert.False(world.Nodes[0].Engine.IsJoined);
        world.Start(1).RunUntil(static w => w.HasOneView, TimeSpan.FromMinutes(1));
    }

    [Fact]
    public void A_listed_seed_that_is_resolved_after_the_records_were_read_is_awaited_too()
    {
        var world = new SimWorld(1, 2).Start(0);
        world.Do(0, engine => engine.JoinRecorded(world.Now, []));

        world.Do(0, engine => engine.Join(world.Now, [world.Nodes[1].Address])).RunFor(TimeSpan.FromSeconds(10));

        Assert.False(world.Nodes[0].Engine.IsJoined);
    }

    [Fact]
    public void Former_members_do_not_keep_the_only_recorded_node_waiting()
    {
        var world = new SimWorld(1, 3).Start(0);
        world.Do(0, engine => engine.Rejoin(world.Now, [world.Nodes[1].Address]));
        world.Do(0, engine => engine.JoinRecorded(world.Now, [world.Nodes[2].Address])).RunFor(TimeSpan.FromSeconds(10));

        world.Do(0, engine => engine.JoinRecorded(world.Now, []));

        Assert.False(world.Nodes[0].Engine.IsJoined);
        world.RunUntil(static w => w.Nodes[0].Engine.IsJoined, TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void A_node_whose_former_members_do_not_answer_forms_a_separate_mesh_and_forgets_them()
    {
        var world = new SimWorld(1, 2).Start(0);
        world.Do(0, engine => engine.Rejoin(world.Now, [world.Nodes[1].Address]));
        Assert.False(world.Nodes[0].Engine.IsJoined);

        world.RunUntil(static w => w.Nodes[0].Engine.IsJoined, TimeSpan.FromSeconds(3)).RunFor(TimeSpan.FromMinutes(11));

        var asked = world.Nodes[0].Engine.Counters.JoinsSent;
        world.RunFor(TimeSpan.FromMinutes(1));
        Assert.Equal(asked, world.Nodes[0].Engine.Counters.JoinsSent);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(70)] // its table takes a transfer
    public void A_node_of_another_mesh_at_a_remembered_address_is_not_joined(int strangers) => Simulate.EachWorld(
        3,
        seed => new SimWorld(seed, strangers + 1),
        world =>
        {
            StartMesh(world, strangers);

            world.Start(strangers).Do(strangers, engine => engine.Rejoin(world.Now, [world.Nodes[0].Address], [MemberId.Parse("gone")])).RunFor(TimeSpan.FromSeconds(20));

            var restarted = world.Nodes[strangers].Engine;
            Assert.Equal((true, 1, world.Nodes[0].Engine.Self.Id), (restarted.IsJoined, restarted.Members.Count, restarted.Stranger?.Id));
            Assert.All(world.Nodes.Take(strangers), node => Assert.Equal(strangers, node.Engine.Members.Count));
        });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_node_at_a_remembered_address_is_joined_if_it_is_or_knows_a_remembered_member(int remembered) => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 3),
        world =>
        {
            StartMesh(world, 2);

            world.Start(2).Do(2, engine => engine.Rejoin(world.Now, [world.Nodes[0].Address], [world.Nodes[remembered].Engine.Self.Id]));

            world.RunUntil(static w => w.HasOneView, TimeSpan.FromSeconds(2));
            Assert.Null(world.Nodes[2].Engine.Stranger);
        });

    [Fact]
    public void A_remembered_address_of_another_mesh_is_joined_when_it_becomes_a_seed()
    {
        var world = new SimWorld(1, 2).Start(0).Start(1);
        world.Do(1, engine => engine.Rejoin(world.Now, [world.Nodes[0].Address], [MemberId.Parse("gone")])).RunFor(TimeSpan.FromSeconds(30));

        world.Do(1, engine => engine.Join(world.Now, [world.Nodes[0].Address])).RunFor(TimeSpan.FromMilliseconds(500));

        Assert.True(world.HasOneView);
    }

    [Fact]
    public void A_restarted_node_rejoins_as_a_new_generation_without_waiting_for_its_death() => Simulate.EachWorld(
        100,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form();
            var before = world.Nodes[3].Engine.Self.Generation;
            world.Crash(3).RunFor(TimeSpan.FromMilliseconds(50)).Start(3, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(3));
            Assert.True(world.Nodes[3].Engine.Self.Generation > before);
            Assert.All(world.Nodes, node => Assert.Equal(0, node.Engine.Counters.DeathsDeclared));
        });

    [Fact]
    public void Helpers_confirm_a_member_that_a_new_member_cannot_reach() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 6),
        world =>
        {
            world.Form().Crash(5).RunUntil(w => w.AllHold(5, MemberStatus.Dead), TimeSpan.FromSeconds(5));
            world.Network.Cut(3, 5);
            world.Network.Cut(5, 3);

            world.Start(5, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(40));
        });

    [Fact]
    public void A_new_process_may_hang_for_longer_after_a_member_was_wrongly_accused() => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 6),
        world =>
        {
            world.Form().Leave(5).RunFor(TimeSpan.FromSeconds(2)).Pause(1, TimeSpan.FromMilliseconds(900)).RunFor(TimeSpan.FromSeconds(5));

            StartUntilSeedKnows(world, 5).Pause(5, TimeSpan.FromSeconds(15)).RunFor(TimeSpan.FromSeconds(16)).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(10));

            Assert.False(world.AnyReported(5, MemberStatus.Dead));
        });

    [Theory]
    [InlineData(5, 22)]
    [InlineData(65, 7)]
    public void A_new_process_that_crashes_at_once_is_declared_dead_after_its_grace(int secondsSinceAccusation, int seconds) => Simulate.EachWorld(
        20,
        seed => new SimWorld(seed, 6),
        world =>
        {
            world.Form().Leave(5).RunFor(TimeSpan.FromSeconds(2)).Pause(1, TimeSpan.FromMilliseconds(900)).RunFor(TimeSpan.FromSeconds(secondsSinceAccusation));

            StartUntilSeedKnows(world, 5).Crash(5).RunUntil(w => w.Nodes[0].StatusOf(w.Nodes[5]) == MemberStatus.Dead, TimeSpan.FromSeconds(seconds));
        });

    [Fact]
    public void Invented_members_are_never_added_and_do_not_delay_detection() => Simulate.EachWorld(
        10,
        seed => new SimWorld(seed, 10),
        world =>
        {
            world.Form().RunFor(SwimSettings.Lan.StartGrace).Invariants.NoFalseDeaths = true;
            var liar = world.Nodes[1];
            foreach (var part in Enumerable.Range(0, 980).Chunk(20))
            {
                var gossip = EngineUnderTest.Write(
                    MessageKind.Gossip, liar.Id.ToString(), 0, cluster: "sim", generation: liar.Engine.Self.Generation.Value,
                    facts: [.. part.Select(number => EngineUnderTest.Fact($"invented-{number}", MemberStatus.Alive))]);
                foreach (var node in world.Nodes.Where(node => node != liar))
                {
                    world.Do(node.Index, engine => engine.Receive(world.Now, new PeerSource(liar.Id, liar.Address), gossip));
                }
            }

            world.Crash(5).RunUntil(w => w.AllHold(5, MemberStatus.Dead), TimeSpan.FromSeconds(3));
            Assert.All(world.Running, node => Assert.Equal(10, node.Engine.Members.Count));
        });

    [Fact]
    public void A_node_restarted_after_its_death_rejoins() => Simulate.EachWorld(
        50,
        seed => new SimWorld(seed, 5),
        world =>
        {
            world.Form();
            world.Crash(3).RunUntil(w => w.AllHold(3, MemberStatus.Dead), TimeSpan.FromSeconds(5));
            world.Start(3, 0).RunUntil(w => w.HasOneView, TimeSpan.FromSeconds(5));
        });

    private static SimWorld StartUntilSeedKnows(SimWorld world, int index)
        => world.Start(index, 0).RunUntil(w => w.Nodes[0].StatusOf(w.Nodes[index]) == MemberStatus.Alive, TimeSpan.FromSeconds(5));

    /// <summary>Starts the first nodes as one mesh.</summary>
    private static void StartMesh(SimWorld world, int count)
    {
        world.Start(0);
        for (var index = 1; index < count; index++)
        {
            world.Start(index, 0);
        }

        world.RunUntil(w => w.Nodes.Take(count).All(node => node.Engine.Members.Count == count), TimeSpan.FromMinutes(1));
    }
}

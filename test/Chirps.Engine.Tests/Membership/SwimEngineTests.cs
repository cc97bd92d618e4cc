using Chirps.Engine.Membership;
using Chirps.Engine.Wire;

namespace Chirps.Tests.Membership;

public sealed class SwimEngineTests
{
    private static readonly TimeSpan _period = SwimSettings.Lan.Period;

    [Fact]
    public void A_new_engine_knows_itself_and_is_joined_without_seeds()
    {
        var test = new EngineUnderTest();

        Assert.Equal("self", Assert.Single(test.Engine.Members).Id.ToString());
        Assert.True(test.Engine.IsJoined);
        Assert.NotNull(test.Engine.NextDeadline);
    }

    [Fact]
    public void An_alive_fact_of_an_unknown_member_makes_it_join()
    {
        var test = new EngineUnderTest();

        test.Hear("bob", "bob", MemberStatus.Alive);

        var change = Assert.Single(test.Events());
        Assert.Equal((1UL, MembershipChangeKind.Joined, "bob"), (change.Version, change.Kind, change.Member.Id.ToString()));
    }

    [Fact]
    public void An_unanswered_probe_asks_other_members_before_suspecting()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol", "dave", "erin");
        var sent = new List<EngineUnderTest.Sent>();

        test.Run(_period + test.Settings.RttTimeout, () => sent.AddRange(test.Datagrams()));

        var target = sent.First(one => one.Kind == MessageKind.Ping).To;
        var asked = sent.Where(one => one.Kind == MessageKind.PingRequest).ToList();
        Assert.Equal(3, asked.Count);
        Assert.All(asked, one => Assert.Equal((target, true), (one.Target, one.Urgent)));
        Assert.Equal(MemberStatus.Alive, test.Status(target));
    }

    [Fact]
    public void Two_unanswered_probes_make_their_target_suspect()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Run(_period * 5, () => test.Datagrams());

        var change = Assert.Single(test.Events());
        Assert.Equal((MembershipChangeKind.StatusChanged, MemberStatus.Suspect), (change.Kind, change.NewStatus));
        Assert.Equal("self", change.Accuser.ToString());
    }

    [Fact]
    public void A_member_that_leaves_during_a_probe_is_not_suspected()
    {
        var test = new EngineUnderTest().Knowing("bob");
        var sent = new List<EngineUnderTest.Sent>();
        var hasLeft = false;

        test.Run(_period * 3, () =>
        {
            sent.AddRange(test.Datagrams());
            if (!hasLeft && sent.Exists(one => one.Kind == MessageKind.Ping))
            {
                hasLeft = true;
                test.Hear("bob", "bob", MemberStatus.Left);
            }
        });

        Assert.True(hasLeft);
        Assert.Equal(MemberStatus.Left, test.Status("bob"));
        Assert.DoesNotContain(sent, one => one.To == "self");
        Assert.Equal((0, 0), (test.Engine.LocalHealth, (int)test.Engine.Counters.ProbesFailed));
    }

    [Fact]
    public void An_answered_probe_suspects_nobody()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Run(_period * 20, () => test.AnswerPings());

        Assert.Empty(test.Events());
        Assert.True(test.Engine.Counters.ProbesSucceeded >= 15);
    }

    [Fact]
    public void A_relayed_ack_counts()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");

        test.Run(_period * 10, () =>
        {
            foreach (var asked in test.Datagrams().Where(sent => sent.Kind is MessageKind.PingRequest))
            {
                test.Receive(asked.To, EngineUnderTest.Write(MessageKind.Ack, asked.To, asked.Sequence));
            }
        });

        Assert.DoesNotContain(test.Events(), change => change.NewStatus == MemberStatus.Suspect);
    }

    [Fact]
    public void An_ack_of_an_earlier_probe_or_from_another_member_does_not_count()
    {
        var test = new EngineUnderTest().Knowing("bob");
        var ping = 0u;

        test.Run(_period, () => ping = test.Datagrams().Where(sent => sent.Kind == MessageKind.Ping).Select(sent => sent.Sequence).FirstOrDefault(ping));
        test.Receive("bob", EngineUnderTest.Write(MessageKind.Ack, "bob", ping - 1));
        test.Receive("mallory", EngineUnderTest.Write(MessageKind.Ack, "mallory", ping));
        test.Run(_period * 2);

        Assert.Equal(MemberStatus.Suspect, test.Status("bob"));
        Assert.Equal(2, test.Engine.Counters.Dropped(DropReason.LateAnswer));
    }

    [Fact]
    public void A_ping_to_a_suspect_includes_the_suspicion()
    {
        var test = new EngineUnderTest().Knowing("bob");

        var sent = new List<EngineUnderTest.Sent>();

        test.Run(_period * 4, () => sent.AddRange(test.Datagrams()));

        Assert.Contains(sent.Where(one => one.Kind == MessageKind.Ping), one => one.Facts.Any(fact => fact is { Name: "bob", Key.Rank: MemberStatus.Suspect }));
    }

    [Fact]
    public void An_unrefuted_suspicion_ends_in_death()
    {
        var test = new EngineUnderTest().Knowing("bob");
        test.Run(_period, () => test.AnswerPings());

        test.Run(_period * 2 + test.Settings.SuspicionMin, () => test.Datagrams());

        Assert.Equal(MemberStatus.Dead, test.Status("bob"));
        Assert.Equal(1, test.Engine.Counters.DeathsDeclared);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_process_that_is_still_busy_with_its_start_has_five_seconds_to_answer(bool isRestarted)
    {
        var test = new EngineUnderTest().Knowing("bob");
        if (isRestarted)
        {
            test.Run(TimeSpan.FromSeconds(10), () => test.AnswerPings());
            test.Hear("bob", "bob", MemberStatus.Alive, generation: 2_000);
        }

        test.Run(TimeSpan.FromSeconds(4.9), () => test.Datagrams());
        Assert.Equal(MemberStatus.Suspect, test.Status("bob"));

        test.Run(TimeSpan.FromSeconds(0.2), () => test.Datagrams());
        Assert.Equal(MemberStatus.Dead, test.Status("bob"));
    }

    [Fact]
    public void A_higher_incarnation_in_a_header_refutes()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.Hear("carol", "bob", MemberStatus.Suspect, accuser: "carol");

        test.Receive("bob", EngineUnderTest.Write(MessageKind.Gossip, "bob", 0, incarnation: 1));

        Assert.Equal(MemberStatus.Alive, test.Status("bob"));
    }

    [Fact]
    public void A_suspicion_about_the_node_itself_is_refuted_at_once_to_the_accuser_and_others()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol", "dave", "erin", "frank");

        test.Hear("bob", "self", MemberStatus.Suspect, incarnation: 41, accuser: "carol");

        Assert.Equal(42u, test.Engine.Self.Incarnation.Value);
        Assert.Equal(1, test.Engine.LocalHealth);
        var told = test.Datagrams().Where(sent => sent.Facts.Any(fact => fact is { Name: "self", Key.Incarnation.Value: 42 })).Select(sent => sent.To).ToList();
        Assert.Contains("bob", told);
        Assert.Contains("carol", told);
        Assert.Equal(5, told.Count);
    }

    [Fact]
    public void A_suspicion_at_the_last_incarnation_makes_the_process_take_the_next_generation()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "self", MemberStatus.Dead, incarnation: uint.MaxValue);

        Assert.Equal((1_001UL, 0u), (test.Engine.Self.Generation.Value, test.Engine.Self.Incarnation.Value));
    }

    [Fact]
    public void A_new_own_address_is_announced_with_a_new_incarnation()
    {
        var test = new EngineUnderTest().Knowing("a", "b");
        var address = EngineUnderTest.AddressOf("elsewhere");

        test.Engine.Move(test.Now, address);

        Assert.Equal((address, 1U), (test.Engine.Self.Address, test.Engine.Self.Incarnation.Value));
        Assert.Equal(["a", "b"], test.Datagrams().Where(sent => sent.Facts.Any(fact => fact.Name == "self")).Select(sent => sent.To).Order());
    }

    [Fact]
    public void A_member_that_has_moved_is_found_at_its_new_address_without_a_conflict()
    {
        var moved = new EngineUnderTest(name: "a").Knowing("b");
        var other = new EngineUnderTest(name: "b").Knowing("a");
        moved.Engine.Move(moved.Now, EngineUnderTest.AddressOf("elsewhere"));

        Assert.True(moved.Engine.TryDequeueDatagram(out var datagram));
        other.Engine.Receive(other.Now, new PeerSource(EngineUnderTest.Id("a"), EngineUnderTest.AddressOf("a")), datagram.Bytes.Span);

        Assert.Equal(EngineUnderTest.AddressOf("elsewhere"), other.Engine.Members.Single(member => member.Id == EngineUnderTest.Id("a")).Address);
        Assert.False(other.Engine.TryDequeueConflict(out _));
    }

    [Fact]
    public void An_address_that_arrives_after_its_incarnation_is_accepted()
    {
        var test = new EngineUnderTest().Knowing("a", "b");
        test.Receive("a", EngineUnderTest.Write(MessageKind.Gossip, "a", 0, incarnation: 3));

        test.Receive("b", EngineUnderTest.Write(MessageKind.Gossip, "b", 0, facts: EngineUnderTest.Fact("a", MemberStatus.Alive, incarnation: 3, address: "elsewhere")));

        Assert.Equal(EngineUnderTest.AddressOf("elsewhere"), test.Engine.Members.Single(member => member.Id == EngineUnderTest.Id("a")).Address);
        Assert.False(test.Engine.TryDequeueConflict(out _));
    }

    [Fact]
    public void A_node_that_missed_a_move_does_not_spread_the_old_address_with_a_later_incarnation()
    {
        var moved = new EngineUnderTest(name: "a").Knowing("b", "c");
        var missed = new EngineUnderTest(name: "b").Knowing("a", "c");
        var told = new EngineUnderTest(name: "c").Knowing("a", "b");

        // The move, then a refutation. Only the headers of later datagrams reach all members.
        moved.Engine.Move(moved.Now, EngineUnderTest.AddressOf("elsewhere"));
        moved.Hear("c", "a", MemberStatus.Suspect, incarnation: 1, accuser: "c");
        var head = Pass("a", moved, told);
        missed.Receive("a", EngineUnderTest.Write(MessageKind.Gossip, "a", 0, incarnation: head));
        missed.Run(_period);
        Pass("b", missed, told, moved);

        Assert.False(told.Engine.TryDequeueConflict(out _));
        Assert.False(moved.Engine.TryDequeueConflict(out _));
    }

    /// <summary>Delivers the messages of a member to each of the others.</summary>
    /// <returns>The incarnation in the header of the last datagram.</returns>
    private static uint Pass(string name, EngineUnderTest from, params EngineUnderTest[] others)
    {
        var incarnation = 0U;
        while (from.Engine.TryDequeueDatagram(out var datagram))
        {
            Assert.True(SwimCodec.TryRead(datagram.Bytes.Span, out var message, out _));
            incarnation = message.Incarnation.Value;
            Array.ForEach(others, other => other.Engine.Receive(other.Now, new PeerSource(EngineUnderTest.Id(name), EngineUnderTest.AddressOf(name)), datagram.Bytes.Span));
        }

        return incarnation;
    }

    [Fact]
    public void An_unchanged_own_address_is_not_announced_again()
    {
        var test = new EngineUnderTest().Knowing("a");

        test.Engine.Move(test.Now, test.Engine.Self.Address);

        Assert.Equal(0U, test.Engine.Self.Incarnation.Value);
        Assert.Empty(test.Datagrams());
    }

    [Fact]
    public void A_false_leave_of_the_node_itself_is_refuted()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "self", MemberStatus.Left);

        Assert.Equal((MemberStatus.Alive, 1u), (test.Engine.Self.Status, test.Engine.Self.Incarnation.Value));
    }

    [Fact]
    public void A_higher_generation_replaces_even_the_dead()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.DeclareDead("bob", "carol");
        test.Events();

        test.Hear("bob", "bob", MemberStatus.Alive, generation: 2_000);

        Assert.Equal(MembershipChangeKind.Joined, Assert.Single(test.Events()).Kind);
    }

    [Fact]
    public void A_ping_for_another_identity_is_denied()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Receive("bob", EngineUnderTest.Write(MessageKind.Ping, "bob", 5, target: "self", targetGeneration: 999));

        var answer = Assert.Single(test.Datagrams());
        Assert.Equal((MessageKind.WrongIdentity, 5u), (answer.Kind, answer.Sequence));
        Assert.Contains(answer.Facts, fact => fact is { Name: "self", Key.Generation.Value: 1_000 });
    }

    [Fact]
    public void A_denied_identity_is_dead_at_once()
    {
        var test = new EngineUnderTest().Knowing("bob");
        var ping = 0u;
        test.Run(_period, () => ping = test.Datagrams().Where(sent => sent.Kind == MessageKind.Ping).Select(sent => sent.Sequence).FirstOrDefault(ping));

        test.Receive("carol", EngineUnderTest.Write(MessageKind.WrongIdentity, "carol", ping, target: "bob"));

        Assert.Equal(MemberStatus.Dead, test.Status("bob"));
    }

    [Fact]
    public void A_lost_connection_starts_a_probe_but_not_a_suspicion()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Engine.Unreachable(test.Now, EngineUnderTest.Id("bob"));
        test.Engine.Advance(test.Now);

        Assert.Contains(test.Datagrams(), sent => sent is { Kind: MessageKind.Ping, To: "bob" });
        Assert.Equal(MemberStatus.Alive, test.Status("bob"));
    }

    [Fact]
    public void A_suspect_is_told_of_its_suspicion_as_soon_as_it_is_connected_again()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.Hear("carol", "bob", MemberStatus.Suspect, accuser: "carol");
        test.Datagrams();

        test.Engine.Connected(test.Now, EngineUnderTest.Id("carol"));
        test.Engine.Connected(test.Now, EngineUnderTest.Id("bob"));

        var sent = Assert.Single(test.Datagrams());
        Assert.Equal(("bob", "bob", MemberStatus.Suspect), (sent.To, sent.Facts[0].Name, sent.Facts[0].Key.Rank));
    }

    [Fact]
    public void After_a_long_pause_there_are_no_accusations_and_the_local_health_is_reduced()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.Hear("carol", "bob", MemberStatus.Suspect, accuser: "carol");
        test.Run(_period);
        test.Datagrams();
        test.Events();

        test.Now += TimeSpan.FromSeconds(60);
        test.Engine.Advance(test.Now);

        Assert.Empty(test.Events());
        Assert.Equal(1, test.Engine.Counters.LateTimers);
        Assert.True(test.Engine.LocalHealth > 0);
    }
}

using Chirps.Engine.Membership;
using Chirps.Engine.Wire;

namespace Chirps.Tests.Membership;

/// <summary>Restarts, clocks that were set back, and facts of other members about them.</summary>
public sealed class GenerationTests
{
    private const ulong Later = 4_000_000_000_000;

    [Theory]
    [InlineData(MemberStatus.Alive)]
    [InlineData(MemberStatus.Suspect)]
    [InlineData(MemberStatus.Dead)]
    [InlineData(MemberStatus.Left)]
    public void A_new_generation_reported_by_others_causes_a_probe_of_the_member(MemberStatus status)
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");

        test.Hear("carol", "bob", status, generation: Later);

        Assert.Equal((MemberStatus.Alive, 1_000UL), (test.Status("bob"), test.Engine.Members.Single(member => member.Id.ToString() == "bob").Generation.Value));
        Assert.Contains(test.Datagrams(), sent => sent is { Kind: MessageKind.Ping, To: "bob" });
        Assert.Empty(test.Events());
    }

    [Fact]
    public void Only_the_member_itself_can_refute_its_death()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.DeclareDead("bob", "carol");

        test.Hear("carol", "bob", MemberStatus.Alive, incarnation: 1);

        Assert.Equal(MemberStatus.Dead, test.Status("bob"));
        Assert.Contains(test.Datagrams(), sent => sent is { Kind: MessageKind.Ping, To: "bob" });
        test.Receive("bob", EngineUnderTest.Write(MessageKind.Ack, "bob", 0, incarnation: 1));
        Assert.Equal(MemberStatus.Alive, test.Status("bob"));
    }

    [Fact]
    public void A_message_of_the_new_process_is_accepted_and_the_end_of_the_old_one_is_reported_first()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "bob", MemberStatus.Alive, generation: 2_000);

        Assert.Equal(
            [(MembershipChangeKind.StatusChanged, 1_000UL, MemberStatus.Dead), (MembershipChangeKind.Joined, 2_000UL, MemberStatus.Alive)],
            test.Events().Select(change => (change.Kind, change.Member.Generation.Value, change.NewStatus)));
    }

    [Fact]
    public void A_process_that_others_reported_as_left_ends_as_left()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.Hear("carol", "bob", MemberStatus.Left);

        test.Hear("bob", "bob", MemberStatus.Alive, generation: 2_000);

        Assert.Equal([MembershipChangeKind.Left, MembershipChangeKind.Joined], test.Events().Select(change => change.Kind));
    }

    [Theory]
    [InlineData(MemberStatus.Alive)] // at the same address: the previous process, whose end was not detected yet
    [InlineData(MemberStatus.Dead)]
    [InlineData(MemberStatus.Left)]
    public void A_process_that_learns_of_a_later_ended_one_takes_the_next_generation_and_reports_it(MemberStatus status)
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");

        test.Hear("bob", "self", status, generation: Later);

        Assert.Equal(Later + 1, test.Engine.Self.Generation.Value);
        Assert.Equal(["bob", "carol"], test.Datagrams().Where(sent => sent.Facts.Contains(("self", test.Engine.Self.Key))).Select(sent => sent.To).Order());
        Assert.False(test.Engine.TryDequeueConflict(out _));
    }

    [Fact]
    public void Other_members_cannot_force_repeated_new_generations()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "self", MemberStatus.Dead, generation: 2_000);
        test.Hear("bob", "self", MemberStatus.Dead, generation: 3_000);
        Assert.Equal(2_001UL, test.Engine.Self.Generation.Value);
        test.Now += TimeSpan.FromSeconds(10);
        test.Hear("bob", "self", MemberStatus.Dead, generation: 3_000);
        Assert.Equal(3_001UL, test.Engine.Self.Generation.Value);
        test.Now += TimeSpan.FromSeconds(19);
        test.Hear("bob", "self", MemberStatus.Dead, generation: 4_000);
        Assert.Equal(3_001UL, test.Engine.Self.Generation.Value);
        test.Now += TimeSpan.FromSeconds(1);
        test.Hear("bob", "self", MemberStatus.Dead, generation: 4_000);

        Assert.Equal(4_001UL, test.Engine.Self.Generation.Value);
    }

    [Theory]
    [InlineData(ulong.MaxValue)]
    [InlineData((1UL << 48) - 1)]
    public void A_generation_without_successors_is_not_adopted(ulong generation)
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "self", MemberStatus.Dead, generation: generation);

        Assert.Equal(EngineUnderTest.Generation, test.Engine.Self.Generation);
    }

    [Theory]
    [InlineData(MemberStatus.Alive)]
    [InlineData(MemberStatus.Dead)]
    [InlineData(MemberStatus.Left)]
    public void A_process_with_an_outdated_generation_is_notified(MemberStatus status)
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");
        test.Hear(status == MemberStatus.Left ? "bob" : "carol", "bob", status);
        test.Datagrams();

        test.Receive("bob", EngineUnderTest.Write(MessageKind.Join, "bob", 1, generation: 500, facts: EngineUnderTest.Fact("bob", MemberStatus.Alive, generation: 500)));

        Assert.Contains(test.Datagrams(), sent => sent.To == "bob" && sent.Facts[0].Name == "bob" && sent.Facts[0].Key.Generation.Value == 1_000);
    }

    [Fact]
    public void Accusations_by_the_dead_and_by_former_processes_do_not_count()
    {
        var test = new EngineUnderTest().Knowing("bob", "carol", "dave");
        test.DeclareDead("bob", "carol");

        test.Hear("bob", "dave", MemberStatus.Dead, accuser: "bob");
        test.Receive("carol", EngineUnderTest.Write(MessageKind.Gossip, "carol", 0, generation: 500, facts: EngineUnderTest.Fact("dave", MemberStatus.Suspect, accuser: "carol")));

        Assert.Equal(MemberStatus.Alive, test.Status("dave"));
        Assert.Equal(2, test.Engine.Counters.Dropped(DropReason.UnheededAccusation));
    }

    /// <summary>A ping counts as a probe by its receiver, so in a small mesh one member can send all of them.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_process_that_has_refuted_its_end_is_not_excluded_while_its_pings_are_answered(bool isOfLaterGeneration)
    {
        var test = new EngineUnderTest().Knowing("bob");
        var end = isOfLaterGeneration ? EngineUnderTest.Fact("self", MemberStatus.Dead, generation: Later) : EngineUnderTest.Fact("self", MemberStatus.Dead, accuser: "bob");
        test.Receive("bob", EngineUnderTest.Write(MessageKind.Gossip, "bob", 0, facts: end));

        test.Run(TimeSpan.FromSeconds(5), () => test.AnswerPings());

        Assert.Equal(MemberStatus.Alive, test.Status("bob"));
        Assert.Null(test.Engine.ExclusionAt(test.Now));
    }

    [Fact]
    public void A_process_that_is_considered_dead_and_not_probed_knows_that_it_is_excluded()
    {
        var test = new EngineUnderTest().Knowing("bob");
        test.Receive("bob", EngineUnderTest.Write(MessageKind.Gossip, "bob", 0, facts: EngineUnderTest.Fact("self", MemberStatus.Alive, generation: Later, address: "elsewhere")));
        Assert.Null(test.Engine.ExclusionAt(test.Now));

        test.Run(TimeSpan.FromSeconds(5), () => test.AnswerPings());

        Assert.Equal(Later, test.Engine.ExclusionAt(test.Now)!.Held.Generation.Value);
        test.Receive("bob", EngineUnderTest.Write(MessageKind.Ping, "bob", 5, target: "self"));
        Assert.Null(test.Engine.ExclusionAt(test.Now));
    }
}

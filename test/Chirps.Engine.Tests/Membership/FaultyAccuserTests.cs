using Chirps.Engine.Membership;
using Chirps.Engine.Wire;

namespace Chirps.Tests.Membership;

/// <summary>Wrong accusations by one member against a healthy one.</summary>
public sealed class FaultyAccuserTests
{
    private const ulong LastGeneration = (1UL << 48) - 1;

    [Theory]
    [InlineData(MessageKind.Gossip)]
    [InlineData(MessageKind.AntiEntropy)]
    public void A_responsive_member_is_never_declared_dead_because_of_one_accuser(MessageKind kind)
    {
        var test = new EngineUnderTest().Knowing("alice", "bob", "carol", "dave");
        var incarnation = 0U;
        for (var lie = 0; lie < 200; lie++)
        {
            test.Hear("carol", "bob", MemberStatus.Dead, incarnation, accuser: "carol", kind: kind);
            Assert.NotEqual(MemberStatus.Dead, test.Status("bob"));
            test.Run(TimeSpan.FromMilliseconds(110), () =>
            {
                foreach (var ping in test.Datagrams().Where(static sent => sent.Kind == MessageKind.Ping))
                {
                    // Like every member, bob refutes suspicions in pings with a higher incarnation.
                    incarnation += ping.Facts.Exists(fact => fact.Name == "bob" && fact.Key.Rank >= MemberStatus.Suspect && fact.Key.Incarnation.Value == incarnation) ? 1U : 0;
                    test.Receive(ping.To, EngineUnderTest.Write(MessageKind.Ack, ping.To, ping.Sequence, incarnation: ping.To == "bob" ? incarnation : 0));
                }
            });
        }

        var events = test.Events();
        Assert.DoesNotContain(events, static change => change.NewStatus == MemberStatus.Dead);
        Assert.InRange(events.Count, 0, 20);
    }

    [Fact]
    public void A_silent_member_is_declared_dead_soon_after_another_member_reports_its_death()
    {
        var test = new EngineUnderTest().Knowing("alice", "bob", "carol");

        test.Hear("carol", "bob", MemberStatus.Dead, accuser: "carol");
        test.Run(TimeSpan.FromMilliseconds(600), () => test.AnswerPings(static name => name != "bob"));

        Assert.Equal([MemberStatus.Suspect, MemberStatus.Dead], test.Events().Select(static change => change.NewStatus));
    }

    /// <summary>Otherwise the member could never return, because there is no higher generation.</summary>
    [Theory]
    [InlineData(MemberStatus.Alive)]
    [InlineData(MemberStatus.Suspect)]
    [InlineData(MemberStatus.Dead)]
    [InlineData(MemberStatus.Left)]
    public void Facts_with_the_last_possible_generation_are_ignored(MemberStatus status)
    {
        var test = new EngineUnderTest().Knowing("bob", "carol");

        test.Hear("carol", "bob", status, generation: LastGeneration);
        test.Hear("carol", "self", status, generation: LastGeneration);
        test.Hear("carol", "erin", status, generation: LastGeneration);
        test.Hear("erin", "erin", MemberStatus.Alive);

        Assert.Equal(MemberStatus.Alive, test.Status("bob"));
        Assert.Equal(MemberStatus.Alive, test.Status("erin"));
        Assert.Equal(EngineUnderTest.Generation, test.Engine.Self.Generation);
        Assert.Equal(3, test.Engine.Counters.Dropped(DropReason.Unanswerable));
    }
}

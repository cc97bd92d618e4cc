using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Tests.Membership;

public sealed class CandidatesTests
{
    private static readonly MeshInstant _now = new(1_000_000_000);

    [Fact]
    public void A_name_reported_by_others_becomes_a_member_once_it_has_answered()
    {
        var test = new EngineUnderTest().Knowing("bob");

        test.Hear("bob", "dave", MemberStatus.Alive, incarnation: 3);

        Assert.Null(test.Status("dave"));
        var ping = Assert.Single(test.Datagrams(), sent => sent is { Kind: MessageKind.Ping, To: "dave" });
        Assert.Equal("self", ping.Facts[0].Name);
        test.Receive("dave", EngineUnderTest.Write(MessageKind.Ack, "dave", ping.Sequence, incarnation: 3));
        Assert.Equal((MembershipChangeKind.Joined, "dave"), test.Events().Select(change => (change.Kind, change.Member.Id.ToString())).Single());
        Assert.Equal(3u, test.Engine.Members.Last().Incarnation.Value);
    }

    [Fact]
    public void An_invented_name_is_probed_three_times_and_removed()
    {
        var test = new EngineUnderTest().Knowing("bob");
        var sent = new List<EngineUnderTest.Sent>();

        test.Hear("bob", "nobody", MemberStatus.Alive);
        sent.AddRange(test.Datagrams());
        test.Run(TimeSpan.FromSeconds(10), () =>
        {
            var now = test.Datagrams();
            sent.AddRange(now);
            foreach (var ping in now.Where(one => one is { Kind: MessageKind.Ping, To: "bob" }))
            {
                test.Receive("bob", EngineUnderTest.Write(MessageKind.Ack, "bob", ping.Sequence));
            }
        });

        Assert.Equal(3, sent.Count(one => one is { Kind: MessageKind.Ping, To: "nobody" }));
        Assert.Empty(test.Events());
    }

    [Fact]
    public void Two_members_can_vouch_for_one_that_does_not_answer_this_node_and_one_cannot()
    {
        var candidates = Told(0);
        candidates.TryAdd("dave"u8, default, default);
        Assert.True(candidates.TryNext(_now, out var dave));
        dave.Sequence = 7;

        Assert.False(candidates.TryConfirmByHelper(7, EngineUnderTest.Id("bob"), out _));
        Assert.False(candidates.TryConfirmByHelper(7, EngineUnderTest.Id("bob"), out _));
        Assert.False(candidates.TryConfirmByHelper(8, EngineUnderTest.Id("carol"), out _));
        Assert.True(candidates.TryConfirmByHelper(7, EngineUnderTest.Id("carol"), out _));
        Assert.Equal(0, candidates.Count);
    }

    [Theory]
    [InlineData(80, 8)]
    [InlineData(1000, 64)]
    public void A_limited_number_is_probed_at_a_time_and_each_answer_frees_a_place(int rttTimeout, int limit)
    {
        var candidates = Told(limit + 2, rttTimeout);

        Assert.Equal(limit, Ask(candidates, _now));
        Assert.True(candidates.TryTake("name-0"u8, out _));

        Assert.Equal(1, Ask(candidates, _now));
        Assert.Equal(limit, Ask(candidates, _now + TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Names_are_accepted_up_to_the_limit_and_again_when_some_are_resolved()
    {
        var candidates = Told(200);

        Assert.False(candidates.TryAdd("another"u8, default, default));
        Assert.True(candidates.TryAdd("name-1"u8, default, default));
        candidates.TryTake("name-1"u8, out _);
        Assert.True(candidates.TryAdd("another"u8, default, default));
    }

    private static Candidates Told(int count, int rttTimeout = 80)
    {
        var candidates = new Candidates(Math.Max(count, 200), TimeSpan.FromMilliseconds(rttTimeout));
        for (var index = 0; index < count; index++)
        {
            Assert.True(candidates.TryAdd(System.Text.Encoding.ASCII.GetBytes($"name-{index}"), default, default));
        }

        return candidates;
    }

    private static int Ask(Candidates candidates, MeshInstant now)
    {
        var asked = 0;
        while (candidates.TryNext(now, out _))
        {
            asked++;
        }

        return asked;
    }
}

using Chirps.Engine.Membership;
using Chirps.Engine.Wire;

namespace Chirps.Tests.Membership;

/// <summary>A node adds little work to an overloaded mesh, and returns to its usual pace afterwards.</summary>
public sealed class OverloadTests
{
    private static readonly string[] _twenty = [.. Enumerable.Range(0, 20).Select(static index => $"node-{index}")];

    [Theory]
    [InlineData(10)]
    [InlineData(3_600)]
    public void A_machine_that_was_suspended_soon_detects_crashes_as_fast_as_before(int seconds)
    {
        var test = new EngineUnderTest().Knowing("bob", "eve");
        test.Run(TimeSpan.FromSeconds(10), () => test.AnswerPings());
        Pause(test, TimeSpan.FromSeconds(seconds));
        test.Run(TimeSpan.FromSeconds(15), () => test.AnswerPings());

        test.Run(TimeSpan.FromSeconds(4), () => test.AnswerPings(static name => name != "bob"));

        Assert.Equal(MemberStatus.Dead, test.Status("bob"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void In_a_large_mesh_a_new_member_is_contacted_only_if_it_does_not_introduce_itself(bool introducesItself)
    {
        var test = new EngineUnderTest().Knowing(_twenty);

        test.Hear("node-0", "new", MemberStatus.Alive);

        Assert.DoesNotContain(test.Datagrams(), static sent => sent.To == "new");
        if (introducesItself)
        {
            test.Hear("new", "new", MemberStatus.Alive);
        }
        else
        {
            test.Run(TimeSpan.FromSeconds(1.3), () => test.AnswerPings());
        }

        Assert.Equal(MemberStatus.Alive, test.Status("new"));
    }

    [Theory]
    [InlineData(0, 4)]
    [InlineData(2, 1)]
    public void A_large_mesh_compares_key_values_less_often_while_it_is_late(int lateSeconds, int rounds)
    {
        var test = new EngineUnderTest().Knowing(_twenty);
        Pause(test, TimeSpan.FromSeconds(lateSeconds));

        test.Engine.Set(test.Now, "key", "value"u8.ToArray());
        test.Run(test.Settings.GossipInterval * 3.5);

        Assert.Equal(rounds * test.Settings.State.Fanout, test.Datagrams().Count(static sent => sent.Kind == MessageKind.StateDigest));
    }

    private static void Pause(EngineUnderTest test, TimeSpan time)
    {
        test.Now += time;
        test.Engine.Observe(test.Now, new RuntimePressure(time, default, default));
    }
}

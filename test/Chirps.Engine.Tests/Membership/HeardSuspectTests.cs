using Chirps.Engine.Membership;

namespace Chirps.Tests.Membership;

/// <summary>A member answers no probe, but its connection still receives something.</summary>
public sealed class HeardSuspectTests
{
    private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(10);

    private readonly EngineUnderTest _test = new EngineUnderTest().Knowing("alice", "bob", "carol", "dave");
    private long _received = 1000;

    public HeardSuspectTests() => _test.Run(TimeSpan.FromSeconds(30), () => _test.AnswerPings());

    [Theory]
    [InlineData(MemberStatus.Suspect)]
    [InlineData(MemberStatus.Dead)]
    public void It_is_not_declared_dead_before_its_late_refutation(MemberStatus reported)
    {
        for (var second = 0; second < 5; second++)
        {
            _test.Hear("carol", "bob", reported, accuser: "carol");
            Run(seconds: 1, () => ++_received);
        }

        _test.Hear("bob", "bob", MemberStatus.Alive, incarnation: 1);

        Assert.Equal([MemberStatus.Suspect, MemberStatus.Alive], _test.Events().Select(static change => change.NewStatus));
    }

    [Fact]
    public void Acknowledgments_of_pings_suffice()
    {
        _test.Hear("carol", "bob", MemberStatus.Suspect, accuser: "carol");

        Run(seconds: 5, () => _received, acknowledgesPings: true);

        Assert.Equal(MemberStatus.Suspect, _test.Status("bob"));
    }

    [Fact]
    public void It_is_declared_dead_if_it_never_refutes()
    {
        _test.Hear("carol", "bob", MemberStatus.Suspect, accuser: "carol");

        Run(seconds: 10, () => ++_received);

        Assert.Equal(MemberStatus.Dead, _test.Status("bob"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Earlier_traffic_does_not_delay_the_death_of_a_crashed_member(bool losesConnection)
    {
        _test.Hear("carol", "bob", MemberStatus.Dead, accuser: "carol");

        Run(seconds: 0.1, () => _received);
        Run(seconds: 0.2, () => losesConnection ? 0 : _received);

        Assert.Equal(MemberStatus.Dead, _test.Status("bob"));
    }

    private void Run(double seconds, Func<long> received, bool acknowledgesPings = false)
    {
        for (var end = _test.Now + TimeSpan.FromSeconds(seconds); _test.Now < end;)
        {
            _test.Engine.ObserveTraffic((_, _) => received());
            _test.Run(_step, () => _test.AnswerPings(name =>
            {
                _received += acknowledgesPings && name == "bob" ? 1 : 0;
                return name != "bob";
            }));
        }
    }
}

using Chirps.Consensus.Leases;
using Chirps.Consensus.Sessions;
using Chirps.Engine.Time;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Consensus;

/// <summary>What a node says and does when work loses its lease or fails.</summary>
public sealed class SetbackTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Setbacks _setbacks;

    public SetbackTests() => _setbacks = new Setbacks(_time);

    [Theory]
    [InlineData(300, 1500, "the voters have ended its session")]
    [InlineData(300, 2100, "no majority of the voters answered within the lease time of 2 s")]
    [InlineData(5000, 5000, "this process did not run for 5 s")]
    public void A_loss_names_its_cause(int renewalEvery, int endedAt, string cause)
    {
        var now = MeshInstant.Zero + TimeSpan.FromHours(1);
        var session = new Session(Guid.NewGuid(), () => now);
        session.Renewing(now);
        session.Confirm(now, TimeSpan.FromSeconds(2));

        foreach (var _ in Enumerable.Range(0, endedAt / renewalEvery))
        {
            session.Renewing(now += TimeSpan.FromMilliseconds(renewalEvery));
        }

        Assert.StartsWith(cause, session.ExplainLoss(), StringComparison.Ordinal);
    }

    [Fact]
    public void Pauses_grow_up_to_half_a_minute()
        => Assert.Equal([0, 0, 1, 2, 4, 8, 16, 30, 30], Enumerable.Range(0, 9).Select(_ => Setbacks.PauseAfter(_setbacks.Add("job", "lost its lease")).TotalSeconds));

    [Fact]
    public void The_third_setback_degrades_the_node_until_the_work_has_run_for_a_minute()
    {
        Fail(times: 2);
        Assert.Null(_setbacks.Check());

        Fail(times: 1);
        _setbacks.Began("job");
        Assert.Equal("'job' has ended 3 times in a row, and last threw IOException. See the log", _setbacks.Check()?.Text);

        _time.Advance(Setbacks.RecoveryTime);
        Assert.Null(_setbacks.Check());
    }

    [Fact]
    public void Work_that_has_moved_gets_another_try_and_moves_again_at_its_first_failure()
    {
        Fail(times: 3);

        _time.Advance(Setbacks.FailingTime);
        Assert.Empty(_setbacks.Failing());

        Fail(times: 1);
        Assert.Single(_setbacks.Failing());
    }

    private void Fail(int times) => Enumerable.Range(0, times).ToList().ForEach(_ => _setbacks.Add("job", "threw IOException"));
}

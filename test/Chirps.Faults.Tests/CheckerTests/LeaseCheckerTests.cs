using Chirps.Faults.Checkers;

namespace Chirps.Faults.CheckerTests;

public sealed class LeaseCheckerTests
{
    private readonly Story _story = new();

    private string[] Rules => _story.Rules(new LeaseChecker());

    [Fact]
    public void Two_holders_are_rejected()
    {
        _story.Add(Story.A, 150.5, new Held("turn", 1, 150)).Add(Story.A, 152, new Held("turn", 1, 150)).Add(Story.B, 153, new Held("turn", 2, 151.999));

        Assert.Equal(["two-holders"], Rules);
    }

    [Fact]
    public void A_fence_that_does_not_rise_is_rejected()
    {
        _story.Add(Story.A, 151, new Held("turn", 2, 150)).Add(Story.B, 153, new Held("turn", 2, 152));

        Assert.Equal(["falling-fence"], Rules);
    }

    [Fact]
    public void A_change_of_the_leader_without_a_fault_is_rejected()
    {
        _story.Add(Story.B, 151, new Held("leader", 1, 150));

        Assert.Equal(["lost-lease"], Rules);
    }

    [Fact]
    public void Two_confirmed_writes_of_one_version_are_rejected()
    {
        _story.Add(Story.A, 150, new CounterWritten(7, "x", 150, Outcome.Confirmed)).Add(Story.B, 151, new CounterWritten(7, "y", 151, Outcome.Confirmed));

        Assert.Equal(["lost-write"], Rules);
    }

    [Fact]
    public void A_read_that_misses_a_confirmed_write_is_rejected()
    {
        _story.Add(Story.A, 150, new CounterWritten(7, "x", 149, Outcome.Confirmed)).Add(Story.B, 152, new CounterRead(6, "w", 151));

        Assert.Equal(["stale-read"], Rules);
    }

    [Fact]
    public void A_read_that_overlaps_a_write_may_miss_it()
    {
        _story.Add(Story.A, 150, new CounterWritten(7, "x", 149, Outcome.Confirmed)).Add(Story.B, 152, new CounterRead(6, "w", 149.5));

        Assert.Empty(Rules);
    }

    [Fact]
    public void A_refused_write_that_others_have_read_is_rejected()
    {
        _story.Add(Story.A, 150, new CounterWritten(7, "x", 149, Outcome.Refused)).Add(Story.B, 152, new CounterRead(7, "x", 151));

        Assert.Equal(["untruthful"], Rules);
    }
}

using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

public sealed class AdapterCheckerTests
{
    private readonly Story _story = new();

    [Theory]
    [InlineData(3, FaultKind.Stop)]
    [InlineData(4, FaultKind.Network)]
    [InlineData(4, FaultKind.Stop, "lost")]
    [InlineData(2, FaultKind.Network, "repeated")]
    [InlineData(1, FaultKind.Network, "out-of-order")]
    public void A_client_gets_the_next_message_or_a_later_one_after_a_failure(long third, FaultKind fault, params string[] rules)
    {
        _story.Fault(fault, null, 150, 151).Add(Story.B, 110, new HubReceived("n3.1", 1)).Add(Story.B, 150, new HubReceived("n3.1", 2)).Add(Story.B, 151, new HubReceived("n3.1", third));

        Assert.Equal(rules, _story.Rules(new HubChecker()));
    }

    [Theory]
    [InlineData(Outcome.Unknown, "failed")]
    [InlineData(Outcome.Wrong, "untruthful", "failed")]
    public void A_missing_or_wrong_result_of_a_client_is_rejected(Outcome outcome, params string[] rules)
        => Assert.Equal(rules, _story.Send(150, Flow.HubResult, 1, outcome).Rules(new HubChecker()));

    [Theory]
    [InlineData(149, Story.B)]
    [InlineData(151, Story.A)] // loaded after the removal
    [InlineData(149, Story.A, "stale")]
    public void An_entry_that_outlives_its_removal_is_rejected(double loadedAt, string evictedBy, params string[] rules)
    {
        _story.Add(Story.B, loadedAt, new CacheLoaded("n1", 7)).Add(Story.A, 150, new CacheRemoved(7, 150)).Add(evictedBy, 160, new CacheEvicted("n1", 7));

        Assert.Equal(rules, _story.Rules(new CacheChecker()));
    }

    [Fact]
    public void Two_holders_of_the_lock_are_rejected()
        => Assert.Equal(["two-holders"], _story.Add(Story.A, 152, new Locked(150)).Add(Story.B, 153, new Locked(151)).Rules(new LockChecker()));
}

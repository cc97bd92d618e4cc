using Chirps.Channels.Retries;

namespace Chirps.Tests.Iggy.Consumers;

public sealed class RetryRuleTests
{
    private static readonly RetryRule _rule = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(10)) { OutageExtension = TimeSpan.FromSeconds(60) };

    [Fact]
    public void Pauses_double_up_to_the_maximum_and_the_last_attempt_is_at_the_time_limit()
    {
        Assert.Equal([1, 2, 4, 3], new[] { (1, 0), (2, 1), (3, 3), (4, 7) }.Select(static one => _rule.PauseAfter(one.Item1, TimeSpan.FromSeconds(one.Item2), chance: 0.5)!.Value.TotalSeconds));
        Assert.Equal(5, _rule.PauseAfter(RetryRule.Next(int.MaxValue), TimeSpan.FromSeconds(1), chance: 0.5)!.Value.TotalSeconds);
        Assert.Null(_rule.PauseAfter(5, TimeSpan.FromSeconds(10), chance: 0.5));
        Assert.Equal([750, 1250], new[] { 0, 1.0 }.Select(static chance => _rule.PauseAfter(1, TimeSpan.Zero, chance)!.Value.TotalMilliseconds));
        Assert.Null((_rule with { AttemptsMax = 2 }).PauseAfter(2, TimeSpan.Zero, chance: 0.5));
    }

    [Theory]
    [InlineData(9, 0, 9, false, "Retry")]
    [InlineData(10, 0, 9, false, "GiveUp")]
    [InlineData(10, 0, 9, true, "Leave")]
    [InlineData(69, 0, 10, false, "Retry")]
    [InlineData(70, 0, 10, false, "GiveUp")]
    [InlineData(39, 30, 1, false, "Retry")] // the outage has ended
    [InlineData(40, 30, 1, false, "GiveUp")]
    public void The_time_up_to_a_failure_in_an_outage_is_excused(int elapsed, int extended, int failingKeys, bool isStopping, string verdict)
    {
        var failure = new Failure(Attempts: 5, TimeSpan.FromSeconds(elapsed), Choice: default, Chance: 0.5)
        {
            Extended = TimeSpan.FromSeconds(extended),
            FailingKeys = failingKeys,
            IsStopping = isStopping,
        };

        Assert.Equal(verdict, _rule.Judge(failure).Kind.ToString());
    }

    [Theory]
    [InlineData(null, null, 1)]
    [InlineData(10, null, 1)]
    [InlineData(60, 100, 1)]
    [InlineData(9, null, 0)]
    [InlineData(null, 100, 0)]
    public void Outages_extend_the_retries_unless_the_application_gives_up_sooner_than_usual(int? minutes, int? attempts, int hours)
    {
        var options = new RetryOptions { AttemptsMax = attempts };

        Assert.Equal(TimeSpan.FromHours(hours), (minutes is null ? options : options with { Duration = TimeSpan.FromMinutes(minutes.Value) }).OutageExtension);
    }
}

using Chirps.Faults.Checkers;

namespace Chirps.Faults.CheckerTests;

public sealed class ProgressTests
{
    private static readonly Checker[] _checkers = [.. Enum.GetValues<Setup>().SelectMany(Setups.Checkers)];

    [Fact]
    public void A_history_in_which_everything_works_is_accepted() => Assert.All(_checkers, static checker => Assert.Empty(checker.Check(new Story().History)));

    [Fact]
    public void Work_that_resumes_too_late_is_rejected()
        => Assert.All(_checkers, static checker => Assert.Equal(["not-resumed"], new Story(resumesAt: 201 + checker.ResumeSeconds).Rules(checker)));

    [Fact]
    public void Work_that_resumes_and_stops_again_is_rejected()
    {
        var story = new Story();

        story.History.LoadEnded = 290;

        Assert.All(_checkers, checker => Assert.Equal(["not-resumed"], story.Rules(checker)));
    }

    [Fact]
    public void The_time_to_resume_is_that_of_the_slowest_task() => Assert.Equal(4.6, new LeaseChecker().ResumedAfter(new Story(resumesAt: 204).History), precision: 3);
}

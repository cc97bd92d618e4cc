using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

public sealed class TimedCheckerTests
{
    private readonly TimedChecker _checker = new();

    [Fact]
    public void A_lost_message_is_rejected() => Assert.Equal(["lost"], new Story().Send(150, Flow.Delayed, 1).Rules(_checker));

    [Fact]
    public void An_early_message_is_rejected() => Assert.Equal(["early"], new Story().Add(Story.A, 150, new PublishedEarly(0.001)).Rules(_checker));

    [Fact]
    public void A_canceled_message_is_rejected_unless_the_cancellation_was_late()
    {
        Assert.Equal(["not-canceled"], new Story().Send(150, Flow.Canceled, 1).Handle(152, Flow.Canceled, 1).Rules(_checker));
        Assert.Empty(new Story().Send(150, Flow.Canceled, 1, Outcome.Unknown).Handle(152, Flow.Canceled, 1).Rules(_checker));
    }

    [Fact]
    public void A_skipped_occurrence_is_rejected() => Assert.Equal(["skipped"], new Story().Add(Story.A, 300, new Occurred(3)).Rules(_checker));

    [Fact]
    public void A_start_explains_skipped_occurrences_although_the_one_before_it_is_handled_much_later()
    {
        var story = new Story().Add(Story.A, 300, new Occurred(2, Late: 60)).Add(Story.A, 300, new Occurred(7));
        story.History.Processes.Add(new ProcessRecord("n1.2", 250));

        Assert.DoesNotContain("skipped", story.Rules(_checker));
    }
}

using Chirps.Hosting;
using Chirps.Hosting.Schedules;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Timed;

public sealed class RecurringRuleTests
{
    private static readonly RecurringRule _hourly = new("reports", "0 * * * *", TimeZoneInfo.Utc);
    private static readonly DateTimeOffset _midnight = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Every_occurrence_since_the_start_of_a_node_is_published_and_only_the_latest_one_before_it()
    {
        var (startedAt, now) = (_midnight.AddHours(5.5), _midnight.AddHours(8.5));
        var stored = _hourly.ProgressSince(_midnight);
        var published = new List<int>();

        while (_hourly.Decide(now, startedAt, stored) is ScheduleStep.Run run)
        {
            published.Add(run.DueAt.Hour);
            stored = RecurringRule.ToStored(run.Progress, run.DueAt);
        }

        Assert.Equal([5, 6, 7, 8], published);
    }

    [Fact]
    public void A_changed_expression_makes_up_for_nothing()
    {
        var startedAt = _midnight.AddHours(5.5);
        var daily = (_hourly with { Schedule = "0 0 * * *" }).ProgressSince(_midnight);

        var step = _hourly.Decide(startedAt, startedAt, daily);

        Assert.Equal(_midnight.AddHours(6), Assert.IsType<ScheduleStep.Begin>(step).Progress.Next);
    }

    [Theory]
    [InlineData("0 3 * * *")]
    [InlineData("0 23 * * *")]
    public void One_message_makes_up_for_the_time_in_which_a_node_with_another_expression_has_published(string other)
    {
        var (oldStart, otherStart, now) = (_midnight.AddDays(-1), _midnight.AddMinutes(-30), _midnight.AddHours(10.5));
        var stored = _hourly.ProgressSince(_midnight);
        stored = (_hourly with { Schedule = other }).Decide(now, otherStart, stored) switch
        {
            ScheduleStep.Run run => RecurringRule.ToStored(run.Progress, run.DueAt),
            ScheduleStep.Begin begin => RecurringRule.ToStored(begin.Progress, lastDueAt: null),
            _ => stored,
        };

        var step = _hourly.Decide(now, oldStart, stored);

        Assert.Equal(_midnight.AddHours(10), Assert.IsType<ScheduleStep.Run>(step).DueAt);
    }

    /// <summary>Nodes of different versions must agree on it.</summary>
    [Fact]
    public void The_id_of_an_occurrence_depends_only_on_name_and_instant()
    {
        Assert.Equal(Guid.Parse("4a3e22c6-6001-69fd-fdaa-ff39901437a8"), _hourly.IdOf(_midnight.ToOffset(TimeSpan.FromHours(2))));
        Assert.NotEqual(_hourly.IdOf(_midnight), _hourly.IdOf(_midnight.AddSeconds(1)));
        Assert.NotEqual(_hourly.IdOf(_midnight), (_hourly with { Name = "other" }).IdOf(_midnight));
    }

    [Theory]
    [InlineData("reports", "0 3 * * *")]
    [InlineData("chirps.reports", "0 3 * * *")]
    [InlineData("other", "every night")]
    [InlineData("other", "0 0 30 2 *")]
    public void A_repeated_or_reserved_name_and_a_bad_expression_are_refused_at_once(string name, string schedule)
    {
        var services = new ServiceCollection().AddRecurringMessage("reports", "0 4 * * *");

        Assert.Throws<ArgumentException>(() => services.AddRecurringMessage(name, schedule));
    }
}

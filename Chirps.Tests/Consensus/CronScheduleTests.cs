using System.Globalization;
using Chirps.Consensus.Schedules;
using Chirps.Hosting.Schedules;

namespace Chirps.Tests.Consensus;

/// <summary>Which occurrence of a schedule is due. Times are in 2026, and in UTC unless they have an offset.</summary>
public sealed class CronScheduleTests
{
    private const string Nightly = "0 3 * * *";

    // With InvariantGlobalization, each system knows only its own names.
    private static readonly TimeZoneInfo _berlin = TimeZoneInfo.FindSystemTimeZoneById(OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin");

    [Theory]
    [InlineData("06-01 12:00", "06-01 12:00", "wait 06-02 03:00+00")] // this morning's occurrence was not missed
    [InlineData("06-01 03:00", "06-01 03:00", "wait 06-02 03:00+00")]
    [InlineData("06-01 02:59", "06-01 03:05", "run 06-01 03:00+00")] // the voters answered late
    public void A_new_schedule_begins_with_the_first_occurrence_after_its_start(string startedAt, string now, string expected)
    {
        var schedule = Utc(Nightly, startedAt);

        Assert.Equal(expected, Text(schedule.Decide(At(now), Begin(schedule))));
    }

    [Theory]
    [InlineData("06-02 02:59", "wait 06-02 03:00+00")]
    [InlineData("06-02 03:00", "run 06-02 03:00+00")]
    [InlineData("06-02 17:00", "run 06-02 03:00+00")] // missed, or its holder died before it stored the progress
    [InlineData("06-09 02:00", "run 06-08 03:00+00")] // only the latest of seven
    [InlineData("06-01 02:55", "wait 06-02 03:00+00")] // a slow clock does not repeat what a fast one has run
    [InlineData("05-20 03:00", "wait 06-02 03:00+00")] // nor does a clock that was set back
    public void A_node_that_starts_later_continues_after_the_last_finished_run(string now, string expected)
        => Assert.Equal(expected, Text(Utc(Nightly, now).Decide(At(now), Finished(Nightly, "06-01 03:00"))));

    [Fact]
    public void Work_that_takes_longer_than_the_period_is_followed_by_one_run()
    {
        var schedule = Utc("*/10 * * * *", "06-01 11:55");
        var slow = Assert.IsType<ScheduleStep.Run>(schedule.Decide(At("06-01 12:00"), Begin(schedule)));

        var next = Assert.IsType<ScheduleStep.Run>(schedule.Decide(At("06-01 12:35"), slow.Progress));

        Assert.Equal("run 06-01 12:30+00", Text(next));
        Assert.Equal("wait 06-01 12:40+00", Text(schedule.Decide(At("06-01 12:36"), next.Progress)));
    }

    [Theory]
    [InlineData("0 4 * * *", "06-01 12:00", "wait 06-02 04:00+00")] // 04:00 of today was not missed
    [InlineData("0 2 * * *", "06-01 12:00", "wait 06-02 02:00+00")]
    [InlineData("0 4 * * *", "06-02 03:30", "wait 06-02 04:00+00")] // only the old expression has missed one
    [InlineData("0 4 * * *", "06-05 12:00", "run 06-05 04:00+00, wait 06-06 04:00+00")] // both have missed some
    [InlineData("0 3,15 * * *", "06-02 03:30", "run 06-02 03:00+00, wait 06-02 15:00+00")]
    [InlineData("@yearly", "06-05 12:00", "wait 01-01 00:00+00")]
    [InlineData("0  3  *  *  *", "06-05 12:00", "run 06-05 03:00+00, wait 06-06 03:00+00")] // not a change
    public void A_changed_expression_makes_up_only_its_own_occurrence_of_a_downtime(string changed, string startedAt, string expected)
    {
        var schedule = Utc(changed, startedAt);
        var stored = Finished(Nightly, "06-01 03:00");

        var runs = Settle(schedule, At(startedAt), ref stored);

        Assert.Equal(expected, string.Join(", ", runs.Append(Text(schedule.Decide(At(startedAt), stored)))));
    }

    [Theory]
    [InlineData("0 4 * * *", "06-01 00:00", "run 06-02 03:00+00")]
    [InlineData("0 4 * * *", "06-02 03:05", "run 06-02 03:00+00")] // started during the run, or after it
    [InlineData("0 2 * * *", "06-01 00:00", "run 06-02 03:00+00")]
    [InlineData("@yearly", "06-02 03:05", "run 06-02 03:00+00")]
    [InlineData("7 3 * * *", "06-02 03:05", "run 06-02 03:07+00")] // a later occurrence replaces it
    public void A_run_that_crashed_or_was_interrupted_is_repeated_with_any_expression(string changed, string startedAt, string expected)
    {
        var crashed = Finished(Nightly, "06-01 03:00").WithRun(At("06-02 03:00"), fence: 7);

        Assert.All([crashed, crashed.WithoutRun(7)], stored => Assert.Equal([expected], Settle(Utc(changed, startedAt), At("06-02 03:10"), ref stored)));
    }

    [Fact]
    public void Nodes_with_different_expressions_run_each_occurrence_of_both_once()
    {
        CronSchedule[] nodes = [Utc(Nightly, "06-01 00:00"), Utc("0 4 * * *", "06-01 12:00")];

        var runs = Runs(nodes, Finished(Nightly, "06-01 03:00"), At("06-01 12:00"), At("06-03 12:00"));

        Assert.Equal("run 06-02 03:00+00, run 06-02 04:00+00, run 06-03 03:00+00, run 06-03 04:00+00", runs);
    }

    [Theory]
    [InlineData("30 2 * * *", "03-27 12:00", "03-30 12:00", "run 03-28 02:30+01, run 03-29 03:00+02, run 03-30 02:30+02")] // 02:30 does not exist
    [InlineData("30 2 * * *", "10-23 12:00", "10-26 12:00", "run 10-24 02:30+02, run 10-25 02:30+02, run 10-26 02:30+01")] // 02:30 exists twice
    [InlineData("0 * * * *", "10-24 22:30", "10-25 02:30", "run 10-25 01:00+02, run 10-25 02:00+02, run 10-25 02:00+01, run 10-25 03:00+01")]
    [InlineData("0 * * * *", "03-28 23:30", "03-29 02:30", "run 03-29 01:00+01, run 03-29 03:00+02, run 03-29 04:00+02")]
    public void Daylight_saving_neither_skips_nor_repeats_a_run(string expression, string from, string until, string expected)
    {
        var schedule = new CronSchedule(expression, _berlin, At(from));

        Assert.Equal(expected, Runs([schedule], Begin(schedule), At(from), At(until)));
    }

    [Theory]
    [InlineData("03-27 12:00", "03-29 12:00", "run 03-29 03:00+02")]
    [InlineData("10-23 12:00", "10-25 01:15", "run 10-25 02:30+02")]
    [InlineData("10-23 12:00", "10-25 12:00", "run 10-25 02:30+02")]
    public void A_run_that_is_made_up_after_daylight_saving_has_the_time_that_it_would_have_had(string startedAt, string now, string expected)
    {
        var schedule = new CronSchedule("30 2 * * *", _berlin, At(startedAt));

        Assert.Equal(expected, Text(schedule.Decide(At(now), Begin(schedule))));
    }

    [Theory]
    [InlineData("*/15 * * * * *", 15)]
    [InlineData("@hourly", 3600)]
    public void An_expression_can_have_seconds_or_be_a_macro(string expression, int seconds)
    {
        var schedule = Utc(expression, "06-01 12:00");

        Assert.Equal(new ScheduleStep.Wait(At("06-01 12:00").AddSeconds(seconds)), schedule.Decide(At("06-01 12:00"), Begin(schedule)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("nightly")]
    [InlineData("0 3 * *")]
    [InlineData("0 25 * * *")]
    [InlineData("H 3 * * *")]
    [InlineData("0 0 30 2 *")]
    public void An_expression_that_is_invalid_or_never_occurs_is_refused(string expression)
        => Assert.Equal("schedule", Assert.Throws<ArgumentException>(() => Utc(expression, "06-01 12:00")).ParamName);

    [Theory]
    [InlineData("0 3 13 * FRI", true)]
    [InlineData("0 0 3 1-7 * 1", true)]
    [InlineData("0 0 3 * * 1", false)]
    [InlineData("0 3 13 6 *", false)]
    [InlineData("0 3 ? * FRI", false)]
    [InlineData("0 3 */2 * FRI", false)] // crontab needs both, too
    [InlineData("@weekly", false)]
    public void An_expression_whose_days_differ_from_those_of_crontab_is_recognized(string expression, bool differs)
        => Assert.Equal(differs, Utc(expression, "06-01 12:00").RestrictsBothDays);

    [Fact]
    public void A_former_holder_withdraws_only_its_own_run_even_if_it_does_so_twice()
    {
        var dueAt = At("06-02 03:00");
        var stored = Finished(Nightly, "06-01 03:00").WithRun(dueAt, fence: 7).WithRun(dueAt, fence: 8);

        Assert.Equal([8L], stored.WithoutRun(7).WithoutRun(7).OpenRunsOf(dueAt));
    }

    [Theory]
    [InlineData("06-01 22:59", true)]
    [InlineData("06-01 23:00", false)]
    [InlineData("06-01 02:55", true)] // the clock of this node is slower
    public void A_period_counts_from_the_start_of_the_last_run(string now, bool isWithin)
        => Assert.Equal(isWithin, new LastRun(At("06-01 03:00"), "a").IsWithin(TimeSpan.FromHours(20), At(now)));

    private static DateTimeOffset At(string time) => DateTimeOffset.Parse($"2026-{time}Z", CultureInfo.InvariantCulture);

    private static CronSchedule Utc(string expression, string startedAt) => new(expression, TimeZoneInfo.Utc, At(startedAt));

    private static ScheduleProgress Begin(CronSchedule schedule) => Assert.IsType<ScheduleStep.Begin>(schedule.Decide(default, null)).Progress;

    /// <summary>Returns what a node has stored after it ran an occurrence.</summary>
    private static ScheduleProgress Finished(string expression, string dueAt)
    {
        var schedule = Utc(expression, "01-01 00:00");
        return Assert.IsType<ScheduleStep.Run>(schedule.Decide(At(dueAt), Begin(schedule))).Progress;
    }

    /// <summary>Lets each node decide once a minute.</summary>
    private static string Runs(CronSchedule[] nodes, ScheduleProgress stored, DateTimeOffset from, DateTimeOffset until)
    {
        var runs = new List<string>();
        for (var now = from; now <= until; now = now.AddMinutes(1))
        {
            foreach (var node in nodes)
            {
                runs.AddRange(Settle(node, now, ref stored));
            }
        }

        return string.Join(", ", runs);
    }

    /// <summary>Takes the steps of a node until it waits, and returns its runs.</summary>
    private static List<string> Settle(CronSchedule node, DateTimeOffset now, ref ScheduleProgress stored)
    {
        var runs = new List<string>();
        for (var steps = 0; steps < 3; steps++)
        {
            switch (node.Decide(now, stored))
            {
                case ScheduleStep.Begin begin:
                    stored = begin.Progress;
                    break;
                case ScheduleStep.Run run:
                    runs.Add(Text(run));
                    stored = run.Progress;
                    break;
                default:
                    return runs;
            }
        }

        throw new InvalidOperationException($"The node does not come to wait at {now}.");
    }

    private static string Text(ScheduleStep step) => step switch
    {
        ScheduleStep.Run run => string.Create(CultureInfo.InvariantCulture, $"run {run.DueAt:MM-dd HH:mmzz}"),
        ScheduleStep.Wait wait => string.Create(CultureInfo.InvariantCulture, $"wait {wait.Until:MM-dd HH:mmzz}"),
        _ => "begin",
    };
}

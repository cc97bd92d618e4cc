using Cronos;

namespace Chirps.Hosting.Schedules;

/// <summary>Decides which occurrence of a cron expression is due. Reads no clock.</summary>
internal sealed class CronSchedule
{
    private const int FieldsWithSeconds = 6;

    private readonly CronExpression _expression;
    private readonly TimeZoneInfo _zone;
    private readonly DateTimeOffset _startedAt;
    private readonly string _id;

    /// <param name="schedule">The cron expression.</param>
    /// <param name="zone">Its time zone.</param>
    /// <param name="startedAt">When this node began to use the expression. If it is new, earlier occurrences were not missed.</param>
    /// <exception cref="ArgumentException">The expression is invalid, or never occurs.</exception>
    public CronSchedule(string schedule, TimeZoneInfo zone, DateTimeOffset startedAt)
    {
        (_expression, _zone, _startedAt) = (Parse(schedule), zone, startedAt);
        RestrictsBothDays = FieldsOf(schedule) is [.., [not ('*' or '?'), ..], _, [not ('*' or '?'), ..]];
        _id = $"{_expression} {zone.Id}";
        if (NextAfter(startedAt) == DateTimeOffset.MaxValue)
        {
            throw new ArgumentException($"The cron expression '{schedule}' never occurs.", nameof(schedule));
        }
    }

    /// <summary>Whether the expression names days of the month and days of the week. Both must match, while crontab needs only one, unless a field begins with an asterisk.</summary>
    public bool RestrictsBothDays { get; }

    /// <summary>Returns the next step.</summary>
    /// <param name="now">The time of this node. It can be behind that of the node that stored the progress.</param>
    /// <param name="stored">The stored progress; <see langword="null"/> if there is none.</param>
    public ScheduleStep Decide(DateTimeOffset now, ScheduleProgress? stored)
    {
        if (stored is null)
        {
            return new ScheduleStep.Begin(ProgressAt(_startedAt));
        }

        // An occurrence that has begun is due with every expression.
        if (stored.Open is { DueAt: var begun } && stored.DoneUntil < begun && begun <= now)
        {
            var latest = NextAfter(begun) <= now ? LatestBetween(begun, now) : begun;
            return new ScheduleStep.Run(latest, ProgressAt(latest));
        }

        // A node replaces another expression only once, so that old and new nodes do not overwrite each other during an update.
        if (stored.Schedule != _id && stored.DoneUntil < _startedAt && !HaveBothMissedOne(stored))
        {
            return new ScheduleStep.Begin(ProgressAt(_startedAt) with { Open = stored.Open });
        }

        var next = NextAfter(stored.DoneUntil);
        if (next > now)
        {
            return new ScheduleStep.Wait(next);
        }

        // Of several missed occurrences, only the latest runs.
        var due = LatestBetween(stored.DoneUntil, now);
        return new ScheduleStep.Run(due, ProgressAt(due));
    }

    /// <summary>Returns the progress with which no occurrence up to a time has to run.</summary>
    public ScheduleProgress ProgressAt(DateTimeOffset time) => new(_id, time, NextAfter(time));

    /// <summary>Returns the next occurrence; the greatest time if there is none.</summary>
    public DateTimeOffset NextAfter(DateTimeOffset time) => _expression.GetNextOccurrence(time, _zone) ?? DateTimeOffset.MaxValue;

    private static string[] FieldsOf(string schedule) => schedule.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    private static CronExpression Parse(string schedule)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(schedule);
        var fields = FieldsOf(schedule).Length;
        try
        {
            return CronExpression.Parse(schedule, fields == FieldsWithSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard);
        }
        catch (Exception exception) when (exception is CronFormatException or MissingSeedException)
        {
            throw new ArgumentException($"'{schedule}' is not a cron expression such as '0 3 * * *'. {exception.Message}", nameof(schedule), exception);
        }
    }

    /// <summary>Whether the stored expression has missed an occurrence, which shows that no node ran, and this expression has had one since.</summary>
    private bool HaveBothMissedOne(ScheduleProgress stored) => stored.Next <= _startedAt && _expression.GetNextOccurrence(stored.Next, _zone, inclusive: true) <= _startedAt;

    /// <summary>Finds the latest occurrence by bisection. <c>GetPreviousOccurrence</c> of Cronos disagrees with <c>GetNextOccurrence</c> about a time that daylight saving skips.</summary>
    private DateTimeOffset LatestBetween(DateTimeOffset after, DateTimeOffset now)
    {
        for (var tooLate = now; tooLate - after > TimeSpan.FromSeconds(1);)
        {
            var middle = after + ((tooLate - after) / 2);
            if (NextAfter(middle) <= now)
            {
                after = middle;
            }
            else
            {
                tooLate = middle;
            }
        }

        return NextAfter(after);
    }
}

namespace Chirps;

/// <summary>A schedule whose progress the voters store.</summary>
/// <param name="Id">A hash of its name.</param>
/// <param name="Name">Its name; <see langword="null"/> if a node of 0.5 or older has stored it last.</param>
/// <param name="Schedule">Its cron expression, in a normalized form, and its time zone.</param>
/// <param name="DoneUntil">Its last finished occurrence, or when it was first used.</param>
/// <param name="Next">The occurrence after that. If it is long past, no node uses the schedule, or its run has not finished.</param>
public sealed record ScheduleInfo(string Id, string? Name, string Schedule, DateTimeOffset DoneUntil, DateTimeOffset Next)
{
    /// <summary>Whether a run has begun and not ended. Its process may have crashed.</summary>
    public bool HasOpenRun { get; init; }

    /// <summary>Whether no run of this expression is stored: it is new or changed, or the voters have lost their disks. <see cref="DoneUntil"/> is then its first use.</summary>
    public bool HasNoRun { get; init; }

    /// <summary>The first occurrence that has failed since the last successful run; <see langword="null"/> if the last run has succeeded.</summary>
    public DateTimeOffset? FailingSince { get; init; }
}

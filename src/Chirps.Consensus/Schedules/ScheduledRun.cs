namespace Chirps;

/// <summary>One run of scheduled work.</summary>
/// <param name="DueAt">The occurrence of the schedule, with the offset of its time zone. A run that is repeated or made up later has the same value.</param>
/// <param name="Lease">The lease that is held during the run. Chirps releases it afterwards, so the job need not dispose it.</param>
public sealed record ScheduledRun(DateTimeOffset DueAt, Lease Lease)
{
    /// <summary>The number of this attempt: 1, plus the earlier runs of the occurrence whose process crashed. After four crashes, the occurrence is given up.</summary>
    /// <remarks>Runs that ended by a stop or a lost lease do not count, so attempt 1 can find work that is partly done, too.</remarks>
    public int Attempt { get; init; } = 1;

    /// <summary>The first of the earlier occurrences that this run replaces, because they were missed or not finished; <see langword="null"/> if there are none.</summary>
    public DateTimeOffset? MissedSince { get; init; }
}

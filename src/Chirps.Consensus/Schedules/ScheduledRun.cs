namespace Chirps;

/// <summary>One run of scheduled work.</summary>
/// <param name="DueAt">The occurrence of the schedule, with the offset of its time zone. A run that is repeated or made up later has the same value.</param>
/// <param name="Lease">The lease that is held during the run.</param>
public sealed record ScheduledRun(DateTimeOffset DueAt, Lease Lease);

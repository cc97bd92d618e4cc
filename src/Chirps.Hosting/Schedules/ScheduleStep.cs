namespace Chirps.Hosting.Schedules;

/// <summary>What a node has to do next for a schedule.</summary>
internal abstract record ScheduleStep
{
    /// <summary>Store the progress without a run, because the schedule is new or has changed.</summary>
    public sealed record Begin(ScheduleProgress Progress) : ScheduleStep;

    /// <summary>Run the work for an occurrence, then store the progress.</summary>
    public sealed record Run(DateTimeOffset DueAt, ScheduleProgress Progress) : ScheduleStep;

    /// <summary>Nothing is due before this time.</summary>
    public sealed record Wait(DateTimeOffset Until) : ScheduleStep;
}

using Chirps.Hosting.Schedules;

namespace Chirps.Consensus.Schedules;

/// <summary>A schedule as one node takes part in it.</summary>
/// <param name="Name">The name of the schedule and of its lease.</param>
/// <param name="Cron">Decides what is due.</param>
/// <param name="Time">The clock for that decision.</param>
/// <param name="Work">The application's code.</param>
internal sealed record ScheduledWork(string Name, CronSchedule Cron, TimeProvider Time, Func<ScheduledRun, CancellationToken, Task> Work);

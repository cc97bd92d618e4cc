namespace Chirps.Consensus.Schedules;

/// <summary>How far a schedule has come. Stored as an agreed value.</summary>
/// <param name="Schedule">The expression and the time zone of the node that stored it.</param>
/// <param name="DoneUntil">No occurrence up to this time has to run.</param>
/// <param name="Next">The following occurrence of that expression, so that a node with a changed expression can tell whether one was missed.</param>
internal sealed record ScheduleProgress(string Schedule, DateTimeOffset DoneUntil, DateTimeOffset Next);

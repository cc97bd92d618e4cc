namespace Chirps.Consensus.Schedules;

/// <summary>The last successful run of <c>chirps lock --once-per</c>. Stored as an agreed value.</summary>
/// <param name="StartedAt">When the run began, by the clock of its node. Counting from the end would shift a daily job by its duration.</param>
/// <param name="Node">The node that held the lease.</param>
internal sealed record LastRun(DateTimeOffset StartedAt, string Node)
{
    /// <summary>Whether the run began less than a period ago. That includes a run in the future, whose node has a faster clock.</summary>
    public bool IsWithin(TimeSpan period, DateTimeOffset now) => now - StartedAt < period;
}

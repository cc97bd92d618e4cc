namespace Chirps.Hosting.Schedules;

/// <summary>How far a schedule has come. Stored as an agreed value.</summary>
/// <param name="Schedule">The expression and the time zone of the node that stored it.</param>
/// <param name="DoneUntil">No occurrence up to this time has to run.</param>
/// <param name="Next">The following occurrence of that expression, so that a node with a changed expression can tell whether one was missed.</param>
internal sealed record ScheduleProgress(string Schedule, DateTimeOffset DoneUntil, DateTimeOffset Next)
{
    /// <summary>The name of the schedule, for lists. A node of 0.5 or older drops it.</summary>
    public string? Name { get; init; }

    /// <summary>The occurrence that has begun and is not finished; <see langword="null"/> for none. A node of 0.4.0 ignores it, and drops it when it finishes one.</summary>
    public OpenRuns? Open { get; init; }

    /// <summary>For a frequent schedule, the fences of the runs of earlier occurrences that have not ended since the last one that has. A node of 0.5 or older drops them.</summary>
    public IReadOnlyList<long>? Earlier { get; init; }

    /// <summary>The first occurrence that has failed since the last successful run; <see langword="null"/> for none. A node of 0.6 or older drops it.</summary>
    public DateTimeOffset? FailingSince { get; init; }

    /// <summary>Set if <see cref="DoneUntil"/> is when the expression was first used, and not a run. A node of 0.6 or older drops it.</summary>
    public bool? HasNoRun { get; init; }

    /// <summary>Moves the open runs of another occurrence to <see cref="Earlier"/>.</summary>
    public ScheduleProgress CarryOverTo(DateTimeOffset dueAt) => Open is { } open && open.DueAt != dueAt ? this with { Open = null, Earlier = [.. Earlier ?? [], .. open.Fences] } : this;

    /// <summary>Returns the fences of the open runs of an occurrence. For the holder of the lease, each one is a crash.</summary>
    public IReadOnlyList<long> OpenRunsOf(DateTimeOffset dueAt) => Open?.DueAt == dueAt ? Open.Fences : [];

    /// <summary>Adds a run, and forgets those of other occurrences.</summary>
    public ScheduleProgress WithRun(DateTimeOffset dueAt, long fence) => this with { Open = new OpenRuns(dueAt, [.. OpenRunsOf(dueAt), fence]) };

    /// <summary>Removes a run, if it is open. Its occurrence stays open, so that a node with another expression repeats it too.</summary>
    public ScheduleProgress WithoutRun(long fence)
    {
        if (Earlier?.Contains(fence) == true)
        {
            return this with { Earlier = [.. Earlier.Except([fence])] };
        }

        return Open?.Fences.Contains(fence) == true ? this with { Open = Open with { Fences = [.. Open.Fences.Except([fence])] } } : this;
    }
}

/// <summary>The runs of one occurrence that have begun and not ended.</summary>
/// <param name="DueAt">The occurrence.</param>
/// <param name="Fences">The fence of each run. Unlike a count, it lets a former holder remove its run late, or twice.</param>
internal sealed record OpenRuns(DateTimeOffset DueAt, IReadOnlyList<long> Fences);

using System.Collections.Concurrent;
using Chirps.Hosting.Schedules;
using Chirps.Node;

namespace Chirps.Consensus.Schedules;

/// <summary>The schedules of this node whose last run has failed, on whichever node. Thread-safe.</summary>
internal sealed class FailingSchedules
{
    private const int NamesShown = 3;

    /// <summary>A job that runs every few seconds may fail now and then.</summary>
    private static readonly TimeSpan _lateAfter = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Failure> _byName = new();

    /// <summary>The age of the oldest occurrence that no successful run has followed; zero if there is none.</summary>
    public TimeSpan Age => _byName.Select(static one => one.Value.Age).Append(TimeSpan.Zero).Max();

    /// <summary>Records <see cref="ScheduleProgress.FailingSince"/>.</summary>
    public void Set(ScheduledWork schedule, DateTimeOffset? since)
    {
        if (since is { } first)
        {
            _byName[schedule.Name] = new Failure(first, schedule.Time);
        }
        else
        {
            _byName.TryRemove(schedule.Name, out _);
        }
    }

    /// <summary>Reports them. The node stays ready, because its other work is not affected.</summary>
    public HealthCheck? Check()
    {
        if (_byName.Where(static one => one.Value.Age >= _lateAfter).OrderBy(static one => one.Value.Since).ToArray() is not [_, ..] late)
        {
            return null;
        }

        var named = late.Take(NamesShown).Select(static one => $"'{one.Key}' has failed in every run since {one.Value.Since:u}");
        var more = late.Length > NamesShown ? $", and {late.Length - NamesShown} more" : "";
        return new HealthCheck("schedules", true, string.Join(", ", named) + more) { IsDegraded = true };
    }

    private sealed record Failure(DateTimeOffset Since, TimeProvider Time)
    {
        public TimeSpan Age => Time.GetUtcNow() - Since;
    }
}

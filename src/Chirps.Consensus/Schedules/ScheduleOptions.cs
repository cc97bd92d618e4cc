namespace Chirps;

/// <summary>Options of a schedule; see <see cref="ILeases.ScheduleAsync(string, string, Func{ScheduledRun, CancellationToken, Task}, ScheduleOptions, CancellationToken)"/>.</summary>
public sealed record ScheduleOptions
{
    /// <summary>The time zone of the cron expression. Must be the same on all nodes.</summary>
    /// <value>UTC.</value>
    public TimeZoneInfo TimeZone { get; init; } = TimeZoneInfo.Utc;

    /// <summary>The clock that decides when an occurrence is due. A test can set a <c>FakeTimeProvider</c>; the mesh and its leases keep their own clock.</summary>
    /// <value><see langword="null"/>: the clock of the host.</value>
    public TimeProvider? TimeProvider { get; init; }

    /// <summary>How a job that throws is retried. It stays on its node, and is given up when the next occurrence would be due before the next attempt.</summary>
    /// <value><see langword="null"/>: it is not retried.</value>
    public RetryOptions? Retry { get; init; }
}

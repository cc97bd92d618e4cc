namespace Chirps.Postgres;

/// <summary>Notices a server that accepts each new session, and then does not answer in it. Every single outage would be too short for a report. Thread-safe.</summary>
/// <param name="timeout">The time after which a statement ends its session.</param>
/// <param name="time">The clock.</param>
internal sealed class RepeatedTimeouts(TimeSpan timeout, TimeProvider time)
{
    private const int ReportedFrom = 3;

    private readonly TimeSpan _calmTime = 3 * timeout;
    private volatile Streak? _streak;

    /// <summary>Text for operators; <see langword="null"/> unless the last sessions have timed out, one soon after the other.</summary>
    public string? Problem => Current is { Count: >= ReportedFrom }
        ? "statements keep getting no answer. Look for a lock on the tables of Chirps, and for a pool of PgBouncer that the transactions of handlers have filled"
        : null;

    private Streak? Current => _streak is { } streak && time.GetElapsedTime(streak.LastAt) < _calmTime ? streak : null;

    /// <summary>Records that a session has timed out. One call at a time.</summary>
    /// <returns>Whether the <see cref="Problem"/> begins.</returns>
    public bool Add()
    {
        var streak = _streak = new Streak((Current?.Count ?? 0) + 1, time.GetTimestamp());
        return streak.Count == ReportedFrom;
    }

    private sealed record Streak(int Count, long LastAt);
}

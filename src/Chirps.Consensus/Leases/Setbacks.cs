using Chirps.Node;

namespace Chirps.Consensus.Leases;

/// <summary>Counts how often in a row the work of a lease has failed or lost its lease on this node. Thread-safe.</summary>
internal sealed class Setbacks(TimeProvider time)
{
    /// <summary>From this number on, work counts as failing.</summary>
    public const int FailingCount = 3;

    /// <summary>How long work counts as failing after its last setback. A shard that has moved then returns for another try.</summary>
    public static readonly TimeSpan FailingTime = TimeSpan.FromMinutes(10);

    /// <summary>Work that has run for this long has recovered.</summary>
    public static readonly TimeSpan RecoveryTime = TimeSpan.FromMinutes(1);

    private const int NamesShown = 3;

    /// <summary>Longer than <see cref="FailingTime"/>, so that a shard which fails after its return moves again at once.</summary>
    private static readonly TimeSpan _memoryTime = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Streak> _byLease = [];

    /// <summary>Returns the pause after a number of setbacks. It doubles once the work counts as failing.</summary>
    public static TimeSpan PauseAfter(int count) => count < FailingCount ? TimeSpan.Zero : TimeSpan.FromSeconds(Math.Min(Math.Pow(2, count - FailingCount), _pauseMax.TotalSeconds));

    /// <summary>Records a setback.</summary>
    /// <param name="lease">The name of the lease.</param>
    /// <param name="what">What the work did, as a verb in the past.</param>
    /// <param name="count">How often it did that.</param>
    /// <returns>The number of setbacks in a row.</returns>
    public int Add(string lease, string what, int count = 1)
    {
        lock (_gate)
        {
            var before = _byLease.TryGetValue(lease, out var known) && !IsForgotten(known) ? known.Count : 0;
            _byLease[lease] = new Streak(before + count, what, time.GetTimestamp());
            return before + count;
        }
    }

    /// <summary>Records the start of work that runs for as long as it has its lease.</summary>
    public void Began(string lease)
    {
        lock (_gate)
        {
            if (_byLease.TryGetValue(lease, out var known))
            {
                _byLease[lease] = known with { RunningSince = time.GetTimestamp() };
            }
        }
    }

    /// <summary>Records that the work has succeeded.</summary>
    public void Clear(string lease)
    {
        lock (_gate)
        {
            _byLease.Remove(lease);
        }
    }

    /// <summary>Returns the leases whose work keeps failing.</summary>
    public List<(string Lease, int Count, string What)> Failing()
    {
        lock (_gate)
        {
            foreach (var (lease, _) in _byLease.Where(one => IsForgotten(one.Value)).ToArray())
            {
                _byLease.Remove(lease);
            }

            return [.. _byLease.Where(one => IsFailing(one.Value)).Select(static one => (one.Key, one.Value.Count, one.Value.What))];
        }
    }

    /// <summary>Reports failing work. The node stays ready, because its other work is not affected.</summary>
    public HealthCheck? Check()
    {
        if (Failing() is not [_, ..] failing)
        {
            return null;
        }

        var named = failing.Order().Take(NamesShown).Select(static one => $"'{one.Lease}' has ended {one.Count} times in a row, and last {one.What}");
        var more = failing.Count > NamesShown ? $"; and {failing.Count - NamesShown} more" : "";
        return new HealthCheck("work", true, $"{string.Join("; ", named)}{more}. See the log") { IsDegraded = true };
    }

    private bool IsForgotten(Streak streak) => time.GetElapsedTime(streak.At) >= _memoryTime;

    private bool IsFailing(Streak streak)
    {
        var hasRecovered = streak.RunningSince is { } since && time.GetElapsedTime(since) >= RecoveryTime;
        return streak.Count >= FailingCount && time.GetElapsedTime(streak.At) < FailingTime && !hasRecovered;
    }

    private sealed record Streak(int Count, string What, long At, long? RunningSince = null);
}

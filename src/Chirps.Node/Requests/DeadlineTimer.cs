using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>One timer for many deadlines, set to the earliest. Most requests end long before their deadline, so a timer for each would be created only to be disposed.</summary>
/// <remarks>Times are milliseconds of <see cref="Environment.TickCount64"/>. Thread-safe.</remarks>
internal sealed class DeadlineTimer : IDisposable
{
    /// <summary>A deadline that never passes.</summary>
    public const long Never = long.MaxValue;

    /// <summary>The owner checks all its deadlines when the timer fires. This pause limits that work while many of them pass.</summary>
    private const long PauseMilliseconds = 5;

    private readonly Lock _gate = new();
    private readonly GuardedTimer _timer;
    private long _due = Never;

    /// <param name="expire">Gets the time, ends what is due, and returns the earliest deadline that is left.</param>
    /// <param name="log">Receives its failures.</param>
    /// <param name="clock">Runs the timer; <see langword="null"/> for the thread pool.</param>
    public DeadlineTimer(Func<long, long> expire, ILogger log, TimeProvider? clock = null)
    {
        using var flow = ExecutionContext.SuppressFlow();
        _timer = new GuardedTimer(() => Fire(expire), log, clock);
    }

    /// <summary>Returns the deadline that passes after a time.</summary>
    public static long After(TimeSpan timeout) => Environment.TickCount64 + (long)Math.Ceiling(timeout.TotalMilliseconds);

    /// <summary>Makes the timer fire at a deadline, unless it fires earlier. It usually does, and then no lock is taken.</summary>
    public void Add(long deadline)
    {
        if (deadline >= Volatile.Read(ref _due))
        {
            return;
        }

        lock (_gate)
        {
            _due = Math.Min(_due, deadline);
            _timer.Change(TimeSpan.FromMilliseconds(Math.Clamp(_due - Environment.TickCount64, 0, int.MaxValue)), Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void Fire(Func<long, long> expire)
    {
        // Before the owner's search: a deadline that the search misses then sets the timer itself.
        lock (_gate)
        {
            Interlocked.Exchange(ref _due, Never);
        }

        var earliest = expire(Environment.TickCount64);
        Add(Math.Max(earliest, Environment.TickCount64 + PauseMilliseconds));
    }
}

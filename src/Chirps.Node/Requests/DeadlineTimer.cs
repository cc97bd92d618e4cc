using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>One timer for many deadlines, set to the earliest. Most requests end long before their deadline, so a timer for each would be created only to be disposed.</summary>
/// <remarks>Times are milliseconds of <see cref="Environment.TickCount64"/>. Not thread-safe: the owner's lock guards it.</remarks>
internal sealed class DeadlineTimer : IDisposable
{
    /// <summary>A deadline that never passes.</summary>
    public const long Never = long.MaxValue;

    /// <summary>The owner checks all its deadlines when the timer fires. This pause limits that work while many of them pass.</summary>
    private const long PauseMilliseconds = 5;

    private readonly GuardedTimer _timer;
    private long _due = Never;

    /// <param name="fired">Called on the thread pool. Must call <see cref="Restart"/>.</param>
    /// <param name="log">Receives its failures.</param>
    public DeadlineTimer(Action fired, ILogger log)
    {
        using var flow = ExecutionContext.SuppressFlow();
        _timer = new GuardedTimer(fired, log);
    }

    /// <summary>Returns the deadline that passes after a time.</summary>
    public static long After(TimeSpan timeout) => Environment.TickCount64 + (long)Math.Ceiling(timeout.TotalMilliseconds);

    /// <summary>Makes the timer fire at a deadline, unless it fires earlier.</summary>
    public void Add(long deadline)
    {
        if (deadline < _due)
        {
            _due = deadline;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Max(0, deadline - Environment.TickCount64)), Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Sets the timer to the earliest deadline that is left after it has fired.</summary>
    public void Restart(long earliest)
    {
        _due = Never;
        Add(Math.Max(earliest, Environment.TickCount64 + PauseMilliseconds));
    }

    public void Dispose() => _timer.Dispose();
}

using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>A timer whose callback cannot end the process. A failure is logged, and the callback runs again after a pause, because it may not have set its next time. Thread-safe.</summary>
internal sealed class GuardedTimer : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private readonly Action _callback;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private long _periodTicks;

    /// <summary>Creates a stopped timer, so that the callback never sees an owner that is still being constructed.</summary>
    public GuardedTimer(Action callback, ILogger log, TimeProvider? clock = null)
    {
        (_callback, _log) = (callback, log);
        _timer = (clock ?? TimeProvider.System).CreateTimer(static self => ((GuardedTimer)self!).Fire(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Sets the time until the next call, and between later ones. Does nothing after disposal.</summary>
    public void Change(TimeSpan dueTime, TimeSpan period)
    {
        Volatile.Write(ref _periodTicks, period.Ticks);
        try
        {
            _timer.Change(dueTime, period);
        }
        catch (ObjectDisposedException)
        {
            // The system's timers return false instead, but the clock may be the application's.
        }
    }

    /// <summary>Stops the timer. A call that has begun may still run afterwards.</summary>
    public void Dispose() => _timer.Dispose();

    /// <summary>Stops the timer, and waits for running calls.</summary>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void Fire()
    {
        if (!GuardedWork.TryRun(_callback, _log))
        {
            Change(_pause, TimeSpan.FromTicks(Volatile.Read(ref _periodTicks)));
        }
    }
}

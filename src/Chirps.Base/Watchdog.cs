using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Base;

/// <summary>Ends ownership on time, even if the thread pool, a logger or a user's callback is blocked. Its two threads serve the process, and never send or wait for a logger. Thread-safe.</summary>
internal static class Watchdog
{
    /// <summary>How long callbacks can delay other cancellations before another thread takes those.</summary>
    private const int CallbackMilliseconds = 5;

    /// <summary>The same if no thread can start. The pool then takes them, which may be blocked.</summary>
    private const int CallbackMillisecondsMax = 100;

    /// <summary>The longest time between two calls of a check, which keeps its owner in memory.</summary>
    private const long CheckMillisecondsMax = 5000;

    private static readonly Lock _gate = new();
    private static readonly AutoResetEvent _wake = new(initialState: false);
    private static readonly AutoResetEvent _cancelWanted = new(initialState: false);
    private static readonly PriorityQueue<Func<TimeSpan>, long> _checks = new(); // by the time they are due
    private static readonly ConcurrentQueue<(CancellationTokenSource Source, TaskCompletionSource Done)> _cancellations = new();
    private static Func<TimeSpan>? _current;
    private static bool _isStarted;
    private static bool _hasCanceler;

    /// <summary>Calls a check, and again within the time that it returns, until that is zero. It must not block.</summary>
    public static void Watch(Func<TimeSpan> check)
    {
        Schedule(check, 0);
        TryWake();
    }

    /// <summary>Cancels a token on another thread. With <see cref="CancellationTokenSource.CancelAsync"/>, the tokens that are linked to it would wait for the thread pool.</summary>
    /// <returns>Completes when the callbacks have run.</returns>
    public static Task CancelAsync(CancellationTokenSource source)
    {
        try
        {
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _cancellations.Enqueue((source, done));
            if (!TryWake())
            {
                CancelOnPool();
            }

            return done.Task;
        }
        catch (OutOfMemoryException)
        {
            return source.CancelAsync();
        }
    }

    private static void Schedule(Func<TimeSpan> check, long milliseconds)
    {
        lock (_gate)
        {
            _checks.Enqueue(check, BootClock.Milliseconds + Math.Min(milliseconds, CheckMillisecondsMax));
        }
    }

    private static bool TryWake()
    {
        lock (_gate)
        {
            _wake.Set();

            // Both start early, because a process that has run out of threads or descriptors cannot start one.
            _hasCanceler = _hasCanceler || TryStart("chirps-cancel", CancelWhenWanted);
            _isStarted = _isStarted || TryStart("chirps-watchdog", Run);
            return _isStarted;
        }
    }

    private static bool TryStart(string name, Action loop)
    {
        try
        {
            new Thread(() => LoopGuard.Run(name, loop, NullLogger.Instance)) { IsBackground = true, Name = name }.UnsafeStart();
            return true;
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }

    private static void Run()
    {
        while (true)
        {
            var wait = RunChecks();
            if (_cancellations.IsEmpty)
            {
                _wake.WaitOne(wait);
            }
            else if (!AreTakenWithin(CallbackMilliseconds) && !TryStart("chirps-cancel", CancelHere) && !AreTakenWithin(CallbackMillisecondsMax))
            {
                CancelOnPool();
            }
        }
    }

    /// <returns>The time until the next check is due.</returns>
    private static TimeSpan RunChecks()
    {
        while (true)
        {
            lock (_gate)
            {
                var now = BootClock.Milliseconds;
                if (_current is { } failed)
                {
                    Schedule(failed, CallbackMilliseconds);
                    _current = null;
                }

                if (!_checks.TryPeek(out _, out var due))
                {
                    return Timeout.InfiniteTimeSpan;
                }

                if (due > now)
                {
                    return TimeSpan.FromMilliseconds(due - now);
                }

                _current = _checks.Dequeue();
            }

            var left = _current();
            if (left > TimeSpan.Zero)
            {
                Schedule(_current, (long)Math.Ceiling(left.TotalMilliseconds));
            }

            _current = null;
        }
    }

    private static bool AreTakenWithin(int milliseconds)
    {
        _cancelWanted.Set();
        return SpinWait.SpinUntil(static () => _cancellations.IsEmpty, milliseconds);
    }

    private static void CancelWhenWanted()
    {
        while (_cancelWanted.WaitOne())
        {
            CancelHere();
        }
    }

    private static void CancelHere()
    {
        while (_cancellations.TryDequeue(out var next))
        {
            try
            {
                next.Source.Cancel();
                next.Done.SetResult();
            }
            catch (Exception exception)
            {
                next.Done.TrySetException(exception);
            }
        }
    }

    private static void CancelOnPool()
    {
        while (_cancellations.TryDequeue(out var next))
        {
            _ = next.Source.CancelAsync().ContinueWith(next.Done.SetFromTask, TaskScheduler.Default);
        }
    }
}

using System.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Measures how long work waits for a thread of the pool. Thread-safe.</summary>
/// <param name="measured">Gets each wait, on the pool.</param>
/// <param name="log">Receives its failures.</param>
internal sealed class PoolProbe(Action<TimeSpan> measured, ILogger log) : IGuardedWork
{
    private long _queuedAt; // 0 while no probe waits
    private long _lastTicks;

    /// <summary>How long the current probe has waited so far; zero if none waits.</summary>
    public TimeSpan Waiting => Volatile.Read(ref _queuedAt) is not 0 and var queuedAt ? Stopwatch.GetElapsedTime(queuedAt) : TimeSpan.Zero;

    /// <summary>The wait of the current probe or of the last one, whichever is longer.</summary>
    public TimeSpan Delay => TimeSpan.FromTicks(Math.Max(Waiting.Ticks, Volatile.Read(ref _lastTicks)));

    ILogger IGuardedWork.Log => log;

    /// <summary>Queues a probe, unless one waits.</summary>
    public void Send()
    {
        if (Interlocked.CompareExchange(ref _queuedAt, Stopwatch.GetTimestamp(), 0) != 0)
        {
            return;
        }

        try
        {
            GuardedWork.Queue(this);
        }
        catch
        {
            Volatile.Write(ref _queuedAt, 0);
            throw;
        }
    }

    void IGuardedWork.Run()
    {
        var waited = Waiting;
        Volatile.Write(ref _lastTicks, waited.Ticks);
        Volatile.Write(ref _queuedAt, 0);
        measured(waited);
    }
}

using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Base;

/// <summary>Calls the application's logger for the threads of Chirps, which must keep running while it blocks, as on a console that is not read. Thread-safe.</summary>
/// <remarks>A thread waits a moment for a logger that keeps up. So its events keep their order with those of other threads, and are written before a crash.</remarks>
internal sealed partial class LogQueue
{
    /// <summary>Threads whose names begin with this use the queue.</summary>
    public const string ThreadPrefix = "chirps-";

    /// <summary>The maximum number of waiting events. Newer ones are dropped.</summary>
    public const int EventsMax = 10_000;

    /// <summary>After a wait, this many times as long must pass until the next one may be as long again.</summary>
    private const int RestPerWait = 10;

    private static readonly TimeSpan _waitMax = TimeSpan.FromMilliseconds(100);
    private static readonly ConditionalWeakTable<object, LogQueue> _byOwner = [];
    private static long _dropped;

    private readonly WorkThread _thread = new("log of Chirps", NullLogger.Instance);
    private readonly Lock _gate = new();
    private TimeSpan _restedAt;
    private int _waiting;
    private int _unreported;
    private bool _isBehind;

    /// <summary>The number of events that the queues of this process have dropped.</summary>
    public static long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Whether the calling thread must not call a logger itself.</summary>
    public static bool IsNeeded => Thread.CurrentThread.Name?.StartsWith(ThreadPrefix, StringComparison.Ordinal) == true;

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Returns the queue of a logger factory, or of a single logger.</summary>
    public static LogQueue Of(object owner) => _byOwner.GetValue(owner, static _ => new LogQueue());

    /// <summary>Writes an event, with the caller's scopes and trace.</summary>
    /// <param name="write">Calls the logger.</param>
    /// <param name="log">Receives the number of dropped events.</param>
    public void Add(Action write, ILogger log)
    {
        var (context, written) = (ExecutionContext.Capture(), new TaskCompletionSource());
        TimeSpan wait;
        lock (_gate)
        {
            if (_waiting == EventsMax)
            {
                _unreported++;
                Interlocked.Increment(ref _dropped);
                return;
            }

            _thread.Post(() => Write(write, context, written, log));
            _waiting++;
            _restedAt = TimeSpan.FromTicks(Math.Max(_restedAt.Ticks, Now.Ticks));
            wait = _isBehind ? TimeSpan.Zero : _waitMax - ((_restedAt - Now) / RestPerWait);
        }

        if (wait > TimeSpan.Zero)
        {
            var start = Now;
            var isWritten = written.Task.Wait(wait);
            lock (_gate)
            {
                _restedAt += (Now - start) * RestPerWait;
                _isBehind |= !isWritten && _waiting > 0;
            }
        }
    }

    private void Write(Action write, ExecutionContext? context, TaskCompletionSource written, ILogger log)
    {
        // A logger that waits for its own asynchronous code would otherwise wait for this thread.
        using var scope = WorkThread.Use(null);
        try
        {
            if (context is null)
            {
                write();
            }
            else
            {
                ExecutionContext.Run(context, static write => ((Action)write!)(), write);
            }
        }
        finally
        {
            written.SetResult();
            if (TakeUnreported() is > 0 and var count)
            {
                LogDropped(log, count);
            }
        }
    }

    /// <summary>Counts a written event.</summary>
    /// <returns>The number of dropped events, once the logger has caught up.</returns>
    private int TakeUnreported()
    {
        lock (_gate)
        {
            if (--_waiting > 0)
            {
                return 0;
            }

            (var count, _unreported, _isBehind) = (_unreported, 0, false);
            return count;
        }
    }

    [LoggerMessage(2046, LogLevel.Warning, "{Count} log events of Chirps were dropped, because the application's logger was blocked")]
    private static partial void LogDropped(ILogger logger, int count);
}

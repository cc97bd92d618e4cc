using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Runs work and timers one at a time, without the thread pool. The thread ends while there are none, so this needs no disposal. Thread-safe.</summary>
/// <remarks>
/// Await this object to continue on the thread, and use <c>ConfigureAwait(true)</c> to stay there. Other awaits continue on the pool, so the code of a caller never runs here.
/// Three things return to the pool even so: a cancelable wait of a <see cref="SemaphoreSlim"/>, timers without <see cref="Clock"/>, and <c>WaitAsync</c>, <c>WhenAll</c> or <c>WhenAny</c>
/// on a task that runs its continuations asynchronously.
/// </remarks>
internal sealed partial class WorkThread : SynchronizationContext
{
    /// <summary>The options of an await that stays on the thread and does not throw.</summary>
    public const ConfigureAwaitOptions StayQuietly = ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing;

    private const int IdleMilliseconds = 1000;

    private readonly string _name;
    private readonly ILogger _log;
    private readonly object _gate = new(); // with Monitor, because the thread waits on it
    private readonly Queue<(SendOrPostCallback Callback, object? State)> _work = [];
    private bool _isRunning;

    /// <param name="name">The name of the thread.</param>
    /// <param name="log">Receives the failures of work.</param>
    public WorkThread(string name, ILogger log)
    {
        (_name, _log) = (name, log);
        Clock = new ThreadClock(this);
    }

    /// <summary>Whether the caller runs on such a thread. Code that also serves other callers passes it to <c>ConfigureAwait</c>.</summary>
    public static bool IsCurrent => Current is WorkThread;

    /// <summary>The options of a completion source that only the caller awaits. On such a thread, it stays there also through <c>WaitAsync</c>.</summary>
    public static TaskCreationOptions CompletionOptions => IsCurrent ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously;

    /// <summary>The system's clock, with timers that fire on the thread.</summary>
    public TimeProvider Clock { get; }

    /// <summary>Makes the awaits of a method that starts here continue on a thread; with <see langword="null"/>, on the pool.</summary>
    public static Scope Use(WorkThread? thread)
    {
        var scope = new Scope(Current);
        SetSynchronizationContext(thread);
        return scope;
    }

    public Awaiter GetAwaiter() => new(this);

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_gate)
        {
            _work.Enqueue((d, state));
            Wake();
        }
    }

    /// <summary>Runs work on the thread.</summary>
    public void Post(Action work) => Post(static work => ((Action)work!)(), work);

    /// <inheritdoc cref="Post(Action)"/>
    public void Post(IGuardedWork work) => Post(static work => ((IGuardedWork)work!).Run(), work);

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Call it with the lock held.</summary>
    private void Wake()
    {
        if (_isRunning)
        {
            Monitor.Pulse(_gate);
            return;
        }

        try
        {
            new Thread(Run) { IsBackground = true, Name = _name }.UnsafeStart();
        }
        catch (Exception exception) when (exception is OutOfMemoryException or ThreadStartException)
        {
            // The process has run out of threads or descriptors.
            GuardedWork.Queue(static self => self.Run(), this, _log);
        }

        _isRunning = true;
    }

    private void Run()
    {
        while (TryTake(out var next))
        {
            using var scope = Use(this);
            GuardedWork.TryRun(static next => next.Callback(next.State), next, _log);
        }
    }

    /// <summary>Waits for a timer or work. Allocates nothing, so that the thread survives a full heap.</summary>
    private bool TryTake(out (SendOrPostCallback Callback, object? State) next)
    {
        lock (_gate)
        {
            for (var isIdle = false; ;)
            {
                // Timers and work take turns, so that neither can hold up the other.
                var wait = MillisecondsToAlarm();
                _isAlarmsTurn = !_isAlarmsTurn;
                if (wait == 0 && (_isAlarmsTurn || _work.Count == 0))
                {
                    next = TakeAlarm();
                    return true;
                }

                if (_work.TryDequeue(out next))
                {
                    return true;
                }

                if (wait is null && isIdle)
                {
                    _isRunning = false;
                    return false;
                }

                isIdle = !Monitor.Wait(_gate, wait ?? IdleMilliseconds);
            }
        }
    }

    /// <summary>Restores the former context.</summary>
    public readonly struct Scope(SynchronizationContext? former) : IDisposable
    {
        public void Dispose() => SetSynchronizationContext(former);
    }

    /// <summary>Continues on the thread.</summary>
    public readonly struct Awaiter(WorkThread thread) : INotifyCompletion
    {
        public bool IsCompleted => Current == thread;

        public void OnCompleted(Action continuation) => thread.Post(continuation);

        public void GetResult()
        {
        }
    }
}

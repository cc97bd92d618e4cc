using System.Collections.Concurrent;

namespace Chirps.Quic.SystemQuic;

/// <summary>The thread of an endpoint. Every <see langword="await"/> that begins on it continues on it.</summary>
/// <remarks>So the state of connections and streams needs locks only where other threads add work.</remarks>
internal sealed class EventLoop : SynchronizationContext
{
    private const int BatchMax = 64; // after so much work the end of a batch is reported, even if more waits

    private readonly ConcurrentQueue<(SendOrPostCallback Work, object? State)> _queue = new();
    private readonly object _wake = new();
    private readonly Action _batchEnded;
    private readonly Action<Exception> _crashed;
    private Thread? _thread;
    private int _awake; // 1 when something may be in the queue
    private volatile bool _stopped;

    /// <param name="batchEnded">Called after each batch of work, on the loop's thread.</param>
    /// <param name="crashed">Called with an unhandled exception.</param>
    public EventLoop(Action batchEnded, Action<Exception> crashed)
    {
        _batchEnded = batchEnded;
        _crashed = crashed;
    }

    /// <summary>Whether the caller is on the loop's thread.</summary>
    public bool IsCurrent => Thread.CurrentThread == _thread;

    public void Start(string name)
    {
        _thread = new Thread(Run) { IsBackground = true, Name = $"chirps-{name}" };
        _thread.Start();
    }

    /// <summary>Runs work on the loop's thread, after the work posted before. After the end of the loop it is dropped.</summary>
    public override void Post(SendOrPostCallback d, object? state)
    {
        _queue.Enqueue((d, state));
        if (Interlocked.Exchange(ref _awake, 1) == 0)
        {
            lock (_wake)
            {
                Monitor.Pulse(_wake);
            }
        }
    }

    /// <inheritdoc cref="Post(SendOrPostCallback, object?)"/>
    public void Post(Action work) => Post(static state => ((Action)state!)(), work);

    public override SynchronizationContext CreateCopy() => this;

    /// <summary>Ends the thread after the queued work. On the loop's thread.</summary>
    public void Stop() => _stopped = true;

    /// <returns><see langword="false"/> when the thread did not end in time.</returns>
    public bool Join(TimeSpan timeout) => _thread!.Join(timeout);

    private void Run()
    {
        SetSynchronizationContext(this);
        while (!_stopped)
        {
            Sleep();
            while (RunBatch())
            {
                Guard(static ended => ((Action)ended!)(), _batchEnded);
            }
        }
    }

    private void Sleep()
    {
        lock (_wake)
        {
            while (Volatile.Read(ref _awake) == 0)
            {
                Monitor.Wait(_wake);
            }
        }

        // Cleared before the queue is read: work posted from here on wakes the thread again.
        Interlocked.Exchange(ref _awake, 0);
    }

    private bool RunBatch()
    {
        var count = 0;
        for (; count < BatchMax && _queue.TryDequeue(out var item); count++)
        {
            Guard(item.Work, item.State);
        }

        return count > 0;
    }

    private void Guard(SendOrPostCallback work, object? state)
    {
        try
        {
            work(state);
        }
        catch (Exception e)
        {
            _crashed(e);
        }
    }
}

using System.Collections.Concurrent;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The threads that write logs. Each thread handles one log at a time, so that a log has one writer and a slow sync blocks only one thread.</summary>
internal sealed class LogCommitter : IDisposable
{
    private const int BufferBytes = 1024 * 1024;

    private readonly BlockingCollection<PartitionLog> _ready = [];
    private readonly Thread[] _threads;

    // Contains as many buffers as were ever in use at once: on a quiet server one, regardless of the number of threads.
    private readonly ConcurrentBag<byte[]> _buffers = [];

    private int _isBorrowed;

    /// <summary>Starts the threads.</summary>
    /// <param name="threads">Number of threads, which is also the maximum number of concurrent syncs.</param>
    /// <param name="counters">Counts what is written.</param>
    public LogCommitter(int threads = 4, LogCounters? counters = null)
    {
        Counters = counters ?? new LogCounters();
        _threads = [.. Enumerable.Range(1, threads).Select(number => new Thread(Run) { IsBackground = true, Name = $"chirps-store-{number}" })];
        foreach (var thread in _threads)
        {
            thread.Start();
        }
    }

    /// <summary>The counters of what was written.</summary>
    public LogCounters Counters { get; }

    /// <summary>Schedules the pending work of a log. A log must have run before it is posted again.</summary>
    public void Post(PartitionLog log) => _ready.Add(log);

    /// <summary>
    /// Lets the calling thread act as a committer thread, one caller at a time. If it returns <see langword="true"/>,
    /// <see cref="RunBorrowed"/> must follow.
    /// </summary>
    public bool TryBorrow() => Interlocked.CompareExchange(ref _isBorrowed, 1, 0) == 0;

    /// <summary>Runs the pending work of a log on the calling thread.</summary>
    public void RunBorrowed(PartitionLog log)
    {
        bool hasMore;
        try
        {
            hasMore = RunOnce(log);
        }
        finally
        {
            Volatile.Write(ref _isBorrowed, 0);
        }

        if (hasMore)
        {
            _ready.Add(log);
        }
    }

    /// <summary>Finishes the posted work and ends the threads. The logs must be closed before.</summary>
    public void Dispose()
    {
        _ready.CompleteAdding();
        foreach (var thread in _threads)
        {
            thread.Join();
        }

        _ready.Dispose();
    }

    private void Run()
    {
        foreach (var log in _ready.GetConsumingEnumerable())
        {
            var hasMore = RunOnce(log);
            while (hasMore && !TryPost(log))
            {
                hasMore = RunOnce(log);
            }
        }
    }

    /// <returns><see langword="false"/> if the committer is being disposed.</returns>
    private bool TryPost(PartitionLog log)
    {
        try
        {
            Post(log);
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    private bool RunOnce(PartitionLog log)
    {
        var buffer = _buffers.TryTake(out var free) ? free : GC.AllocateUninitializedArray<byte>(BufferBytes);
        try
        {
            return log.RunOnce(buffer);
        }
        finally
        {
            _buffers.Add(buffer);
        }
    }
}

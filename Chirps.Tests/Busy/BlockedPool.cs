namespace Chirps.Tests.Busy;

/// <summary>Caps the thread pool of this process, and blocks all its threads until it is disposed. Only for <see cref="BusyProgram"/>.</summary>
internal sealed class BlockedPool : IDisposable
{
    private static readonly int _threads = ThreadsMin();

    private readonly TaskCompletionSource _released = new();

    /// <param name="isOnPool">Whether the caller is one of those threads.</param>
    public BlockedPool(bool isOnPool = false)
    {
        var blocked = new CountdownEvent(isOnPool ? _threads - 1 : _threads);
        for (var left = blocked.InitialCount; left > 0; left--)
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ =>
            {
                blocked.Signal();
                _released.Task.Wait();
            }, null);
        }

        blocked.Wait();
    }

    /// <summary>Call it before the pool has more threads.</summary>
    public static void Cap()
    {
        if (!ThreadPool.SetMaxThreads(_threads, 1000))
        {
            throw new InvalidOperationException("The thread pool cannot be capped.");
        }
    }

    public void Dispose() => _released.SetResult();

    private static int ThreadsMin()
    {
        ThreadPool.GetMinThreads(out var workers, out _);
        return Math.Max(workers, Environment.ProcessorCount);
    }
}

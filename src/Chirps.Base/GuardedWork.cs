using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>Work that is queued repeatedly without an allocation. See <see cref="GuardedWork"/>.</summary>
internal interface IGuardedWork : IThreadPoolWorkItem
{
    /// <summary>Receives the failures of <see cref="Run"/>.</summary>
    ILogger Log { get; }

    void Run();

    void IThreadPoolWorkItem.Execute() => GuardedWork.TryRun(static work => work.Run(), this, Log);
}

/// <summary>Runs work that has no caller to throw to. An exception on a timer, a thread or the thread pool would end the application's process, so it is logged instead.</summary>
internal static partial class GuardedWork
{
    /// <summary>Runs work on the thread pool, without the caller's execution context.</summary>
    public static void Queue(IGuardedWork work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <inheritdoc cref="Queue(IGuardedWork)"/>
    public static void Queue<TState>(Action<TState> work, TState state, ILogger log)
        => ThreadPool.UnsafeQueueUserWorkItem(static item => TryRun(item.work, item.state, item.log), (work, state, log), preferLocal: false);

    /// <summary>Runs work on this thread.</summary>
    /// <returns><see langword="false"/> if it has failed.</returns>
    public static bool TryRun(Action work, ILogger log) => TryRun(static work => work(), work, log);

    /// <inheritdoc cref="TryRun(Action, ILogger)"/>
    public static bool TryRun<TState>(Action<TState> work, TState state, ILogger log)
    {
        try
        {
            work(state);
            return true;
        }
        catch (Exception exception)
        {
            Report(exception, log);
            return false;
        }
    }

    private static void Report(Exception exception, ILogger log)
    {
        try
        {
            LogFailed(log.Guarded(), exception);
        }
        catch (OutOfMemoryException)
        {
            // It would end the process.
        }
    }

    [LoggerMessage(2045, LogLevel.Error, "Background work failed; the process continues")]
    private static partial void LogFailed(ILogger logger, Exception exception);
}

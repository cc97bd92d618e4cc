using Microsoft.Extensions.Logging;

namespace Chirps.Base;

/// <summary>
/// Cancels tokens that a user's code has seen. Their callbacks can throw: with <see cref="CancellationTokenSource.Cancel()"/> into the code that cancels, and with
/// <see cref="CancellationTokenSource.CancelAfter(TimeSpan)"/> on a timer's thread, which ends the process.
/// </summary>
internal static partial class GuardedCancellation
{
    /// <summary>Cancels the token, unless its source is disposed. Callbacks run on the thread pool.</summary>
    /// <param name="source">The source of the token.</param>
    /// <param name="log">Gets the exceptions of callbacks. Leave it out only if no user's code can register one.</param>
    public static void CancelGuarded(this CancellationTokenSource source, ILogger? log = null) => Observe(source.CancelAsync(), log);

    /// <summary>Logs the exceptions of the callbacks that a cancellation runs.</summary>
    public static void Observe(Task callbacks, ILogger? log)
    {
        if (!callbacks.IsCompletedSuccessfully && log is not null)
        {
            _ = callbacks.ContinueWith(Report, log, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        }
    }

    /// <summary>
    /// Disposes a source that has no timer and no link. After <see cref="CancelGuarded"/>, a handler can see its token and end before the callbacks have run, and disposing would drop them.
    /// </summary>
    public static void DisposeUnlessCanceled(this CancellationTokenSource source)
    {
        if (!source.IsCancellationRequested)
        {
            source.Dispose();
        }
    }

    /// <summary>Calls <see cref="CancelGuarded"/> after a delay.</summary>
    /// <returns>The timer. Dispose it with the source.</returns>
    public static ITimer CancelGuardedAfter(this CancellationTokenSource source, TimeSpan delay, ILogger? log = null)
    {
        if (delay == TimeSpan.Zero)
        {
            source.CancelGuarded(log);
        }

        return TimeProvider.System.CreateTimer(_ => source.CancelGuarded(log), null, delay, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Links the source to a caller's token. Callbacks run on the thread that cancels, but their exceptions are logged instead of thrown.</summary>
    /// <returns>The link. Dispose it before the source.</returns>
    public static CancellationTokenRegistration CancelGuardedWith(this CancellationTokenSource source, ILogger log, CancellationToken cancellationToken)
        => cancellationToken.UnsafeRegister(_ => CancelHere(source, log), null);

    private static void CancelHere(CancellationTokenSource source, ILogger log)
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException exception)
        {
            Observe(Task.FromException(exception), log);
        }
    }

    private static void Report(Task callbacks, object? log)
    {
        // Any other exception only says that the source was disposed.
        if (callbacks.Exception!.InnerException is AggregateException thrown)
        {
            LogCallbackFailed(((ILogger)log!).Guarded(), thrown.Flatten());
        }
    }

    [LoggerMessage(2048, LogLevel.Error, "A callback on a cancellation token threw an exception. The other callbacks have run")]
    private static partial void LogCallbackFailed(ILogger logger, Exception exception);
}

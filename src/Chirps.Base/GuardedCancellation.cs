namespace Chirps.Base;

/// <summary>
/// Cancels tokens that a user's code has seen. Their callbacks can throw: with <see cref="CancellationTokenSource.Cancel()"/> into the code that cancels, and with
/// <see cref="CancellationTokenSource.CancelAfter(TimeSpan)"/> on a timer's thread, which ends the process.
/// </summary>
internal static class GuardedCancellation
{
    /// <summary>Cancels the token, unless its source is disposed. Callbacks run on the thread pool; their exceptions reach <see cref="TaskScheduler.UnobservedTaskException"/>.</summary>
    public static void CancelGuarded(this CancellationTokenSource source) => _ = source.CancelAsync();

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
    public static ITimer CancelGuardedAfter(this CancellationTokenSource source, TimeSpan delay)
    {
        if (delay == TimeSpan.Zero)
        {
            source.CancelGuarded();
        }

        return TimeProvider.System.CreateTimer(static source => ((CancellationTokenSource)source!).CancelGuarded(), source, delay, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Links the source to a caller's token. Callbacks run on the thread that cancels, but their exceptions reach <see cref="TaskScheduler.UnobservedTaskException"/> instead of it.
    /// </summary>
    /// <returns>The link. Dispose it before the source.</returns>
    public static CancellationTokenRegistration CancelGuardedWith(this CancellationTokenSource source, CancellationToken cancellationToken)
        => cancellationToken.UnsafeRegister(static source => CancelHere((CancellationTokenSource)source!), source);

    private static void CancelHere(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException exception)
        {
            _ = Task.FromException(exception);
        }
    }
}

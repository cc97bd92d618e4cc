namespace Chirps.Base;

/// <summary>Waits that can be repeated on tasks that live long.</summary>
internal static class Waits
{
    /// <summary>Waits until one of the tasks has completed, the timeout has passed, or the token is canceled. Never throws.</summary>
    /// <remarks><c>Task.WhenAny(tasks).WaitAsync(timeout)</c> leaves a continuation on each task whenever it gives up, so a loop with it leaks memory while nothing happens.</remarks>
    public static async Task ForAnyAsync(Task[] tasks, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken)
    {
        var ended = new TaskCompletionSource();
        Task any = Task.WhenAny([.. tasks, ended.Task]);
        await any.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ended.SetResult();
    }

    /// <summary>Waits until one of the tasks has completed, or the timeout has passed. Never throws.</summary>
    public static Task ForAnyAsync(Task[] tasks, TimeSpan timeout) => ForAnyAsync(tasks, timeout, TimeProvider.System, CancellationToken.None);

    /// <summary>Waits until one of two tasks has completed, and throws its exception.</summary>
    public static async Task ForEitherAsync(Task first, Task second, CancellationToken cancellationToken)
    {
        await ForAnyAsync([first, second], Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        await (first.IsCompleted ? first : second.WaitAsync(cancellationToken)).ConfigureAwait(false);
    }
}

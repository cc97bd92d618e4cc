namespace Chirps.Node;

/// <summary>Ends tasks that are completed by hand.</summary>
internal static class TaskFailures
{
    /// <summary>Ends a task as an async method that throws does: canceled for a cancellation, and with the original exception.</summary>
    public static void SetFailure<T>(this TaskCompletionSource<T> completion, Exception exception) => completion.TrySetFromTask(ThrowAsync<T>(exception));

    private static async Task<T> ThrowAsync<T>(Exception exception) => await ValueTask.FromException<T>(exception).ConfigureAwait(false);
}

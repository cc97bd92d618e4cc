namespace Chirps.Postgres;

/// <remarks>It is not in <c>Chirps.Base</c>, because calls in <c>Chirps.Grains</c> would be ambiguous with Orleans' method of this name.</remarks>
internal static class UnawaitedTasks
{
    /// <summary>Observes the failure of a task that is not awaited.</summary>
    public static void Ignore(this Task task) => task.ContinueWith(static failed => failed.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
}

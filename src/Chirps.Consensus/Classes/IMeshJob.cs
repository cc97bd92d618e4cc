namespace Chirps;

/// <summary>Work that runs on a schedule, each occurrence on one node. Add the class with <c>AddSchedule</c>.</summary>
public interface IMeshJob
{
    /// <summary>Does the work of one occurrence.</summary>
    /// <remarks>The occurrence is repeated if the token is canceled or the process crashes, but not after an exception.</remarks>
    /// <param name="run">The occurrence, its lease and the number of the attempt.</param>
    /// <param name="cancellationToken">Canceled when the lease is lost, or a stopping host can wait no longer.</param>
    Task RunAsync(ScheduledRun run, CancellationToken cancellationToken);
}

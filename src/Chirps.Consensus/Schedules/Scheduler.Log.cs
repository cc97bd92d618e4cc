namespace Chirps.Consensus.Schedules;

/// <content>The log events of schedules.</content>
internal sealed partial class Scheduler
{
    [LoggerMessage(6100, LogLevel.Information, "Schedule {Name}: running the occurrence of {DueAt:O}")]
    private static partial void LogStarted(ILogger logger, string name, DateTimeOffset dueAt);

    [LoggerMessage(6101, LogLevel.Error, "Schedule {Name}: the occurrence of {DueAt:O} failed")]
    private static partial void LogFailed(ILogger logger, Exception exception, string name, DateTimeOffset dueAt);

    [LoggerMessage(6102, LogLevel.Information, "Schedule {Name}: the occurrence of {DueAt:O} was interrupted, because the node stops or has lost the lease. It will be repeated")]
    private static partial void LogInterrupted(ILogger logger, Exception? exception, string name, DateTimeOffset dueAt);

    [LoggerMessage(6103, LogLevel.Warning,
        "Schedule {Name} has already run until {DoneUntil:O}, which is in the future. Check the clocks of the nodes. To run it before that time, use chirps leases rewind")]
    private static partial void LogAhead(ILogger logger, string name, DateTimeOffset doneUntil);

    [LoggerMessage(6104, LogLevel.Warning, "Schedule {Name}: attempt {Attempt} of the occurrence of {DueAt:O} has not ended. Its process has crashed, stalled or lost the network")]
    private static partial void LogCrashed(ILogger logger, string name, int attempt, DateTimeOffset dueAt);

    [LoggerMessage(6105, LogLevel.Error, "Schedule {Name}: gave up the occurrence of {DueAt:O}, because the process ended or stalled during each of {Attempts} attempts")]
    private static partial void LogGivenUp(ILogger logger, string name, DateTimeOffset dueAt, int attempts);

    [LoggerMessage(6106, LogLevel.Warning, "Schedule {Name}: '{Expression}' runs only on days that match both the day of the month and the day of the week. In a crontab, either one is enough")]
    private static partial void LogBothDays(ILogger logger, string name, string expression);

    [LoggerMessage(6107, LogLevel.Error, "Schedule {Name} skips its occurrences until {Until:O}, because the process ended or stalled during each of its last {Runs} runs")]
    private static partial void LogPaused(ILogger logger, string name, DateTimeOffset until, int runs);

    [LoggerMessage(6108, LogLevel.Warning, "Schedule {Name}: the run of {DueAt:O} has not ended after {Time}. No node runs a later occurrence until it ends. To cancel it, revoke its lease")]
    private static partial void LogLong(ILogger logger, string name, DateTimeOffset dueAt, TimeSpan time);

    [LoggerMessage(6109, LogLevel.Warning, "Schedule {Name} has missed its occurrences from {Since:O} on. Only the latest one runs, that of {DueAt:O}")]
    private static partial void LogMissed(ILogger logger, string name, DateTimeOffset since, DateTimeOffset dueAt);

    [LoggerMessage(6120, LogLevel.Warning,
        "Schedule {Name}, like all others, has its progress only on temporary disks. If all voters stop, it is lost, and a run that falls due meanwhile is skipped. "
            + "Give the voters lasting disks, or use AddRecurringMessage with a lasting store")]
    private static partial void LogTemporaryDisks(ILogger logger, string name);

    [LoggerMessage(6119, LogLevel.Warning, "Schedule {Name}: the occurrence of {DueAt:O} failed; it will be retried in {Pause}")]
    private static partial void LogRetry(ILogger logger, Exception exception, string name, DateTimeOffset dueAt, TimeSpan pause);
}

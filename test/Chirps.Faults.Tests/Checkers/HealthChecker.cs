using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>What an operator watches: processes are ready and stop cleanly, warnings and losses have a cause, and an idle mesh is quiet.</summary>
/// <param name="setup">The processes that are checked.</param>
internal sealed class HealthChecker(Setup setup) : Checker(
    setup == Setup.Orleans ? "silo-health" : "health",
    resumeSeconds: setup == Setup.Orleans ? 45 : 15)
{
    /// <summary>An idle process must open no connection for this long.</summary>
    public const double QuietSeconds = 5;

    /// <summary>Finds a loop that spins. An idle worker needs 5 to 10 % on a busy machine, for its own reports and with code that is not optimized yet.</summary>
    private const double IdleShareOfCore = 0.2;

    public override IEnumerable<Finding> Unfinished(History history)
    {
        var idle = history.Of<Status>().Where(status => status.At >= history.LoadEnded).ToLookup(static status => status.Process);
        return history.Workers.SelectMany(worker => CheckQuiet(worker, [.. idle[worker]], history.LoadEnded));
    }

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. history.Interruption is { } text ? [new Finding("interrupted", history.EventsEnded, text)] : Array.Empty<Finding>(),
        .. CheckEndings(history),
        .. Warnings(history),
        .. Losses(history),
        .. ResourceGrowth.Check(history),
    ];

    protected override IEnumerable<string> Tasks(History history) => history.Workers.Select(TaskOf);

    protected override IEnumerable<Success> Successes(History history, double since)
        => history.Of<Status>().Where(status => status.At >= since && status.IsReady).Select(static status => new Success(TaskOf(status.Process), status.At));

    private static string TaskOf(string process) => $"{process} is ready";

    private static IEnumerable<T> OfThisVersion<T>(History history)
        where T : Entry
    {
        var released = history.Processes.Where(static process => process.IsReleased).Select(static process => process.Name).ToHashSet();
        return history.Of<T>().Where(entry => !released.Contains(entry.Process));
    }

    private static IEnumerable<Finding> CheckQuiet(string process, Status[] idle, double since)
    {
        var periods = idle.Select(first => (First: first, Last: Array.Find(idle, last => last.At >= first.At + QuietSeconds)))
            .Where(static period => period.Last is not null)
            .Select(
                static period
                    => (Connections: period.Last!.Connections - period.First.Connections, Share: (period.Last.ProcessorTime - period.First.ProcessorTime) / (period.Last.At - period.First.At)))
            .ToArray();
        if (periods.Length == 0)
        {
            return [new Finding("not-quiet", since, $"{process} reported no status for {QuietSeconds} s after the load had ended")];
        }

        return periods.Any(static period => period.Connections == 0 && period.Share <= IdleShareOfCore)
            ? []
            : [new Finding("not-quiet", since, $"without load, {process} opens {periods[^1].Connections} connections in {QuietSeconds} s, and uses {periods[^1].Share:P0} of a core")];
    }

    private IEnumerable<Finding> CheckEndings(History history)
    {
        foreach (var process in history.Processes.Where(static process => process.Node != CertificateChecker.RevokedNode))
        {
            // SIGTERM does not prevent the abort.
            var ending = process.Ending == Ending.StoppedBadly && history.IsAborting(process.Name) ? Ending.Exited : process.Ending;
            if (ending == Ending.StoppedBadly)
            {
                yield return new Finding("bad-stop", process.Ended, $"{process.Name} did not stop in time after SIGTERM, or failed: exit code {process.ExitCode}");
            }

            // A silo ends its process when Orleans has declared it dead. The fault that begins at its end is that end itself.
            var mayEnd = setup == Setup.Orleans && Causes(history, process.Ended, process.Ended).Any(fault => !fault.IsGraceful && fault.From < process.Ended);
            if (ending == Ending.Exited && !mayEnd)
            {
                yield return new Finding("exited", process.Ended, $"{process.Name} ended by itself with code {process.ExitCode}");
            }
        }
    }

    private IEnumerable<Finding> Warnings(History history)
        => OfThisVersion<Logged>(history)
            .Where(entry => !ExpectedLogs.IsAboutMachine(entry) && !history.ExpectedEvents.Contains(entry.EventId) && !ExpectedLogs.FollowsFromHabit(history, entry))
            .Where(entry => !history.FaultsDuring(ExpectedLogs.FirstOccurrence(entry) - ResumeSeconds, entry.At).Any(fault => ExpectedLogs.Explains(fault, entry)))
            .Select(static entry => new Finding(entry.IsError ? "error" : "warning", entry.At, $"{entry.Process} {entry.Category}[{entry.EventId}] {entry.Text}"));

    private IEnumerable<Finding> Losses(History history)
        => from statuses in OfThisVersion<Status>(history).Where(static status => status.Node != CertificateChecker.RevokedNode).GroupBy(static status => status.Process)
           from pair in statuses.Prepend(null).Zip(statuses)
           from counter in pair.Second.Losses
           let count = counter.Value - (pair.First?.Losses.GetValueOrDefault(counter.Key) ?? 0)
           let since = pair.First?.At ?? pair.Second.At
           where count > 0 && !IsLossExplained(history, counter.Key, since, pair.Second)
           select new Finding("loss-counted", pair.Second.At, $"{statuses.Key} counted {count} as {counter.Key}");

    private bool IsLossExplained(History history, string counter, double since, Status status)
    {
        if (Causes(history, since, status.At).Any() || history.FaultsDuring(since - 1, status.At).Any(static fault => fault.Kind == FaultKind.Revocation))
        {
            return true;
        }

        // Voters start at different moments, and Raft repeats its messages.
        if (counter is "chirps.raft.message.drops no_group" or "chirps.raft.message.drops not_delivered")
        {
            return since < history.EventsBegan;
        }

        // At the first start, a workload can send before its subscriber exists. The sender is told so.
        return counter == "chirps.message.drops no_subscriber" && since < history.EventsBegan && history.Of<Sent>().Any(sent => sent.To == status.Node && sent.Detail == "NoSubscriber");
    }
}

using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Delayed and recurring messages: each one is handled, none is early, and none follows a cancellation before its time.</summary>
internal sealed class TimedChecker() : DeliveryChecker("timed", resumeSeconds: 30)
{
    public override IEnumerable<Finding> Unfinished(History history)
    {
        var lost = Lost(history, Flow.Delayed, sent => DurableChecker.WasOnLostDisk(history, sent) ? [] : [AnyNode]);
        var hasOccurred = !CurrentWorkers(history).Any() || history.Of<Occurred>().Any(one => one.At >= history.EventsEnded);
        return hasOccurred ? lost : lost.Append(new Finding("not-resumed", history.LoadEnded, "the recurring message has not occurred after the last event"));
    }

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. history.Of<PublishedEarly>().Select(static one => new Finding("early", one.At, $"{one.Process} got a message that was published {one.Seconds:F6} s early")),
        .. NotCanceled(history),
        .. Skipped(history),
        .. FailedWithoutCause(history, Flow.Delayed),
    ];

    protected override IEnumerable<string> Tasks(History history) => CurrentWorkers(history).Select(static worker => TaskOf(Flow.Delayed, worker, ""));

    protected override IEnumerable<Success> Successes(History history, double since)
        => HandledOf(history, Flow.Delayed).Where(handled => handled.At >= since).Select(static handled => new Success(TaskOf(Flow.Delayed, handled.Sender, ""), handled.At));

    /// <summary>Those of the last release lack this workload.</summary>
    private static IEnumerable<string> CurrentWorkers(History history)
    {
        var released = history.Processes.Where(static process => process.IsReleased).Select(static process => process.Name);
        return history.HasTimedLoad ? history.Workers.Except(released) : [];
    }

    /// <summary>A lost disk can take a cancellation with it, and leave its message in an older copy.</summary>
    private static IEnumerable<Finding> NotCanceled(History history)
        => from sent in SentOf(history, Flow.Canceled)
           where sent.Outcome == Outcome.Confirmed && !DurableChecker.WasOnLostDisk(history, sent)
           join handled in HandledOf(history, Flow.Canceled) on (sent.Process, sent.Number) equals (handled.Sender, handled.Number)
           select new Finding("not-canceled", handled.At, $"{Describe(sent)} was handled by {handled.Process}");

    /// <summary>A process publishes only the latest of the occurrences before its start.</summary>
    private IEnumerable<Finding> Skipped(History history)
    {
        var firsts = history.Of<Occurred>().OrderBy(static one => one.Number).ThenBy(static one => one.At).DistinctBy(static one => one.Number).ToArray();
        return from pair in firsts.Zip(firsts.Skip(1))
               where pair.Second.Number > pair.First.Number + 1
               let since = pair.First.At - pair.First.Late - ResumeSeconds
               where !history.Processes.Exists(process => process.Started >= since && process.Started <= pair.Second.At)
               where !history.FaultsDuring(since, pair.Second.At).Any(static fault => fault.Kind is FaultKind.DiskLost or FaultKind.DiskDamaged)
               select new Finding("skipped", pair.Second.At, $"the recurring message has skipped {pair.Second.Number - pair.First.Number - 1} occurrences");
    }
}

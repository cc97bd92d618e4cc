using Chirps.Faults.Histories;
using Chirps.Tests;

namespace Chirps.Faults.Checkers;

/// <summary>
/// Emitted messages: an announced subscriber misses none unless the receipt names it, or the sender did not have it as a member and reports that later. Nothing is handled twice or out of order.
/// </summary>
internal sealed class EmitChecker() : DeliveryChecker("emit", resumeSeconds: 10)
{
    /// <summary>How long a delivered message may wait in its subscriber's queue.</summary>
    private const double QueueSeconds = 1;

    public override IEnumerable<Finding> Unfinished(History history) => Lost(history).Concat(Unreported(history));

    private static IEnumerable<Finding> Lost(History history)
    {
        var handled = HandledOf(history, Flow.Emit).Select(static one => (one.Sender, one.Number, one.Process)).ToHashSet();
        var processes = history.Processes.ToDictionary(static process => process.Name);
        var subscribed = history.Of<Subscribed>().Where(static one => one.IsAnnounced).ToLookup(static one => (one.Process, one.Topic));
        var unsubscribed = history.Of<Unsubscribed>().ToLookup(static one => (one.Process, one.Topic), static one => one.At);
        var canceled = history.Of<Logged>().Where(static one => one.EventId == LogEvent.StopOverdue).ToLookup(static one => one.Process, static one => one.At);
        return from emitted in history.Of<Emitted>()
               from receiver in history.Processes
               where emitted.Members.Contains(receiver.Node) && !handled.Contains((emitted.Process, emitted.Number, receiver.Name))
               where receiver.Ended > emitted.At + (receiver.Ending == Ending.Stopped ? 0 : QueueSeconds)
               where !canceled[receiver.Name].Any(at => at <= emitted.At + QueueSeconds)
               where !WasCloned(history, receiver.Node, emitted)
               let subscription = subscribed[(receiver.Name, emitted.Topic)].LastOrDefault(one => one.At < emitted.Began)
               where subscription is not null && HasReached(subscription, processes[emitted.Process])
               where !unsubscribed[(receiver.Name, emitted.Topic)].Any(at => at >= subscription.Began && at <= emitted.At)
               select new Finding(
                   "lost",
                   emitted.At,
                   $"{receiver.Name} missed {emitted.Number} from {emitted.Process} on {emitted.Topic}, {emitted.Began - subscription.At:F3} s after its announcement");
    }

    /// <summary>Finds subscribers that a sender skipped as dead or unknown, and has not told although both processes ran to the end.</summary>
    private static IEnumerable<Finding> Unreported(History history)
    {
        var lasting = history.Processes.Where(process => process.Ended > history.LoadEnded).ToArray();
        return from sender in lasting
               from receiver in lasting
               let skipped = history.Of<Emitted>().LastOrDefault(one => one.Process == sender.Name && one.Addressed?.Contains(receiver.Node) == false)
               where skipped is not null
               where history.Of<Subscribed>().Any(one => one.Process == receiver.Name && one.IsAnnounced && one.At < skipped.Began)
               where !history.Of<MissReported>().Any(one => one.Process == receiver.Name && one.Sender == sender.Node && one.At > skipped.Began)
               select new Finding("unreported", skipped.At, $"{receiver.Name} was not told that {sender.Name} emitted {skipped.Number} without it");
    }

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. Repeated(history, Flow.Emit, static (_, _) => false),
        .. OutOfOrder(history, Flow.Emit),
        .. FailedWithoutCause(history, Flow.Emit),
        .. history.Of<Subscribed>()
            .Where(one => !one.IsAnnounced && one.Began >= history.EventsBegan && !Causes(history, one.Began, one.At).Any())
            .Select(static one => new Finding("failed", one.At, $"{one.Process} could not announce {one.Topic}")),
    ];

    protected override IEnumerable<string> Tasks(History history)
        => from sender in history.Workers
           from node in history.Nodes
           select TaskOf(Flow.Emit, sender, node);

    protected override IEnumerable<Success> Successes(History history, double since) => Arrived(history, Flow.Emit, since);

    /// <summary>A receipt names nodes, and only one of two processes with the same name gets the message.</summary>
    private static bool WasCloned(History history, string node, Emitted emitted)
        => history.FaultsDuring(emitted.Began, emitted.At).Any(fault => fault.Kind == FaultKind.Clone && fault.Node == node);

    /// <summary>An announcement does not wait for a sender that the subscriber considers dead.</summary>
    private static bool HasReached(Subscribed subscription, ProcessRecord sender) => subscription.Members.Contains(sender.Node) || sender.Started > subscription.At;
}

using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Control messages and requests: receipts tell the truth, nothing is handled twice, and messages keep their order.</summary>
internal sealed class MessageChecker() : DeliveryChecker("messages", resumeSeconds: 10)
{
    /// <summary>How long a delivered message may wait in its subscriber's queue.</summary>
    private const double QueueSeconds = 1;

    private static readonly Flow[] _flows = [Flow.Control, Flow.Request];

    public override IEnumerable<Finding> Unfinished(History history)
        => Lost(history, Flow.Control, sent => WasQueuedInKilledProcess(history, sent) ? [] : [sent.To]).Concat(Lost(history, Flow.Request, static sent => [sent.To]));

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. _flows.SelectMany(flow => Untruthful(history, flow)),
        .. _flows.SelectMany(flow => Repeated(history, flow, static (_, _) => false)),
        .. _flows.SelectMany(flow => FailedWithoutCause(history, flow)),
        .. OutOfOrder(history, Flow.Control),
    ];

    protected override IEnumerable<string> Tasks(History history) => _flows.SelectMany(flow => TasksOf(history, flow, history.Nodes));

    protected override IEnumerable<Success> Successes(History history, double since) => _flows.SelectMany(flow => Arrived(history, flow, since));

    private static bool WasQueuedInKilledProcess(History history, Sent sent)
        => history.Processes.Exists(process => process.Node == sent.To && process.Ending != Ending.Stopped && process.Ended >= sent.Began && process.Ended <= sent.At + QueueSeconds);
}

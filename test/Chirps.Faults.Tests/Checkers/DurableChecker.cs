using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Durable messages: each stored or queued one is handled, in the order of its key, by one handler at a time, and again only after a failure.</summary>
internal sealed class DurableChecker() : DeliveryChecker("durable", resumeSeconds: 15)
{
    private static readonly Flow[] _flows = [Flow.Channel, Flow.Inbox, Flow.Broadcast];

    /// <summary>Whether the manual says that this message can be lost: it was only on a disk that is gone, or in the outbox of a node that was removed.</summary>
    public static bool WasOnLostDisk(History history, Sent sent)
    {
        var isQueued = sent.Outcome == Outcome.Queued;
        var lostDisks = history.Faults.Where(fault => fault.Kind == FaultKind.DiskLost && fault.From >= sent.Began);
        var isLeftBehind = isQueued && !history.Nodes.Contains(sent.Node) && !history.RemovedNodesEmptyOutboxes;
        return lostDisks.Any(fault => fault.Node == history.StoreHost || (isQueued && fault.Node == sent.Node)) || isLeftBehind;
    }

    public override IEnumerable<Finding> Unfinished(History history)
    {
        var readySince = history.Of<Status>().Where(static status => status.IsReady).DistinctBy(static status => status.Node).ToDictionary(static status => status.Node, static status => status.At);
        return _flows.SelectMany(flow => Lost(history, flow, sent => WasOnLostDisk(history, sent) ? [] : Receivers(sent)));

        IEnumerable<string> Receivers(Sent sent) => sent.Flow switch
        {
            Flow.Channel => [AnyNode],
            Flow.Inbox => history.Nodes.Where(node => node == sent.To),
            _ => history.Nodes.Where(node => readySince.TryGetValue(node, out var since) && since <= sent.Began),
        };
    }

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. _flows.SelectMany(flow => Untruthful(history, flow)),
        .. _flows.SelectMany(flow => Repeated(history, flow, (first, again) => HasFailureAsCause(history, first.At, again.At))),
        .. _flows.SelectMany(flow => OutOfOrder(history, flow)),
        .. _flows.SelectMany(flow => FailedWithoutCause(history, flow)),
        .. TwoHandlers(history),
    ];

    protected override IEnumerable<string> Tasks(History history)
        => [.. TasksOf(history, Flow.Channel, ["a", "b", "c"]), .. TasksOf(history, Flow.Inbox, history.Nodes), .. TasksOf(history, Flow.Broadcast, history.Nodes)];

    protected override IEnumerable<Success> Successes(History history, double since) => _flows.SelectMany(flow => Arrived(history, flow, since));

    /// <summary>Finds handlers of one key that ran at the same time. Nothing can prevent that for a handler that was frozen while it ran.</summary>
    private static IEnumerable<Finding> TwoHandlers(History history)
    {
        var runs = HandledOf(history, Flow.Channel)
            .Where(run => !history.Faults.Exists(fault => fault.Kind == FaultKind.Freeze && fault.Node == run.Node && run.Began <= fault.From + 0.1 && fault.From <= run.At));
        return from key in runs.OrderBy(static run => run.Began).GroupBy(static run => (run.Sender, run.Key))
               from pair in key.Zip(key.Skip(1))
               where pair.Second.Began < pair.First.At
               select new Finding(
                   "two-handlers",
                   pair.Second.Began,
                   $"{pair.First.Process} handled {pair.First.Number} and {pair.Second.Process} handled {pair.Second.Number} of key {key.Key} at the same time");
    }
}

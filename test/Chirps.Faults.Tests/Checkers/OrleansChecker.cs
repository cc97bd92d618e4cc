using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Silos with <c>UseChirpsClustering</c>: they form one cluster, and a grain gets what was confirmed to the senders of each kind of stream.</summary>
internal sealed class OrleansChecker() : DeliveryChecker("orleans", resumeSeconds: 45)
{
    private static readonly Flow[] _flows = [Flow.GrainCall, Flow.GrainMessage, Flow.GrainChannel, Flow.GrainEvent];
    private static readonly Flow[] _stored = [Flow.GrainChannel, Flow.GrainEvent];
    private static readonly string[] _keys = ["a", "b", "c"];

    public override IEnumerable<Finding> Unfinished(History history) =>
    [
        .. _stored.SelectMany(flow => Lost(history, flow, sent => DurableChecker.WasOnLostDisk(history, sent) ? [] : [AnyNode])),

        // A silo that fails loses the Control messages that it has not passed on. That takes up to 5 s.
        .. Lost(history, Flow.GrainMessage, sent => HasFailureAsCause(history, sent.Began, sent.At + 5) ? [] : [AnyNode]),
    ];

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. _flows.SelectMany(flow => Untruthful(history, flow)),
        .. _flows.SelectMany(flow => FailedWithoutCause(history, flow)),
        .. _flows.SelectMany(flow => Repeated(history, flow, (first, again) => Causes(history, first.At, again.At).Any())),
        .. _stored.SelectMany(flow => OutOfOrder(history, flow)),
        .. ActiveTwice(history),
    ];

    protected override IEnumerable<string> Tasks(History history) =>
    [
        .. TasksOf(history, Flow.GrainCall, _keys),
        .. TasksOf(history, Flow.GrainMessage, history.Nodes),
        .. TasksOf(history, Flow.GrainChannel, [""]),
        .. history.Workers.SelectMany(static worker => _keys.Select(key => TaskOf(Flow.GrainEvent, worker, key))),
    ];

    protected override IEnumerable<Success> Successes(History history, double since)
        => [.. Answered(history, Flow.GrainCall, since), .. Arrived(history, Flow.GrainMessage, since), .. _stored.SelectMany(flow => Arrived(history, flow, since))];

    /// <summary>Finds grains whose calls alternate between two activations at the end. Orleans allows that only while its members change.</summary>
    private static IEnumerable<Finding> ActiveTwice(History history)
    {
        var calls = history.Of<GrainCalled>().Where(call => call.At >= history.LoadEnded - SteadySeconds).OrderBy(static call => call.At);
        return from grain in calls.GroupBy(static call => call.Key, static call => call.Activation)
               let changes = grain.Zip(grain.Skip(1)).Count(static pair => pair.First != pair.Second)
               where changes >= grain.Distinct().Count()
               select new Finding("active-twice", history.LoadEnded, $"grain {grain.Key} is served by {string.Join(" and ", grain.Distinct())}");
    }
}

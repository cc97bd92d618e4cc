using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Silos with <c>UseChirpsClustering</c>: they form one cluster, and a grain gets what was confirmed to the senders of both kinds of stream.</summary>
internal sealed class OrleansChecker() : DeliveryChecker("orleans", resumeSeconds: 45)
{
    private static readonly Flow[] _flows = [Flow.GrainCall, Flow.GrainMessage, Flow.GrainChannel];

    public override IEnumerable<Finding> Unfinished(History history) =>
    [
        .. Lost(history, Flow.GrainChannel, sent => DurableChecker.WasOnLostDisk(history, sent) ? [] : [AnyNode]),

        // A silo that fails loses the Control messages that it has not passed on. That takes up to 5 s.
        .. Lost(history, Flow.GrainMessage, sent => HasFailureAsCause(history, sent.Began, sent.At + 5) ? [] : [AnyNode]),
    ];

    protected override IEnumerable<Finding> Violations(History history) =>
    [
        .. _flows.SelectMany(flow => Untruthful(history, flow)),
        .. _flows.SelectMany(flow => FailedWithoutCause(history, flow)),
        .. _flows.SelectMany(flow => Repeated(history, flow, (first, again) => Causes(history, first.At, again.At).Any())),
        .. OutOfOrder(history, Flow.GrainChannel),
        .. ActiveTwice(history),
    ];

    protected override IEnumerable<string> Tasks(History history)
        => [.. TasksOf(history, Flow.GrainCall, ["a", "b", "c"]), .. TasksOf(history, Flow.GrainMessage, history.Nodes), .. TasksOf(history, Flow.GrainChannel, [""])];

    protected override IEnumerable<Success> Successes(History history, double since)
        => [.. Answered(history, Flow.GrainCall, since), .. Arrived(history, Flow.GrainMessage, since), .. Arrived(history, Flow.GrainChannel, since)];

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

using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Byte streams and HTTP: a transfer is complete and comes from the right node, or it fails. It never hangs.</summary>
internal sealed class StreamChecker() : DeliveryChecker("streams", resumeSeconds: 15)
{
    /// <summary>The manual gives a connection 10 s, and a silent peer 10 s more.</summary>
    private const double TransferSecondsMax = 22;

    private static readonly Flow[] _flows = [Flow.ByteStream, Flow.Http];

    protected override IEnumerable<Finding> Violations(History history)
        => _flows.SelectMany(flow => Untruthful(history, flow).Concat(FailedWithoutCause(history, flow)).Concat(Hung(history, flow)));

    protected override IEnumerable<string> Tasks(History history)
        => from flow in _flows
           from worker in history.Workers
           from node in history.Nodes
           where node != Entry.NodeOf(worker)
           select TaskOf(flow, worker, node);

    protected override IEnumerable<Success> Successes(History history, double since) => _flows.SelectMany(flow => Answered(history, flow, since));

    private static IEnumerable<Finding> Hung(History history, Flow flow)
        => SentOf(history, flow)
            .Where(static sent => sent.At - sent.Began > TransferSecondsMax)
            .Select(static sent => new Finding("hung", sent.Began, $"{Describe(sent)} took {sent.At - sent.Began:F1} s"));
}

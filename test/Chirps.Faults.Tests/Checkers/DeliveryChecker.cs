using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>The rules that compare what senders were told with what handlers did. Each workload chooses those that it promises.</summary>
internal abstract class DeliveryChecker(string name, double resumeSeconds) : Checker(name, resumeSeconds)
{
    /// <summary>The receiver of a message that any node may handle.</summary>
    protected const string AnyNode = "";

    protected static string TaskOf(Flow flow, string sender, string to) => $"{flow} from {sender} to '{to}'";

    protected static string Describe(Sent sent) => $"{sent.Flow} {sent.Number} from {sent.Process} to '{sent.To}' ({sent.Outcome} {sent.Detail})";

    /// <summary>Returns one task for each process and target.</summary>
    protected static IEnumerable<string> TasksOf(History history, Flow flow, IEnumerable<string> targets)
        => history.Workers.SelectMany(worker => targets.Select(target => TaskOf(flow, worker, target)));

    /// <summary>Returns the operations whose callers were told of success.</summary>
    protected static IEnumerable<Success> Answered(History history, Flow flow, double since)
        => SentOf(history, flow).Where(sent => sent.Began >= since && sent.Outcome == Outcome.Confirmed).Select(static sent => new Success(TaskOf(sent.Flow, sent.Process, sent.To), sent.At));

    /// <summary>Returns the confirmed messages that were also handled. A broadcast counts for each node that handled it.</summary>
    protected static IEnumerable<Success> Arrived(History history, Flow flow, double since)
        => from sent in SentOf(history, flow).Where(sent => sent.Began >= since && sent.Outcome == Outcome.Confirmed)
           join handled in HandledOf(history, flow).Where(handled => handled.At >= since) on IdOf(sent) equals IdOf(handled)
           select new Success(TaskOf(flow, sent.Process, flow is Flow.Broadcast or Flow.Emit ? handled.Node : sent.To), Math.Max(sent.At, handled.At));

    /// <summary>Finds confirmed and queued messages that were not handled by each of their receivers.</summary>
    protected static IEnumerable<Finding> Lost(History history, Flow flow, Func<Sent, IEnumerable<string>> receivers)
    {
        var handlers = HandledOf(history, flow).ToLookup(IdOf, static handled => handled.Node);
        return from sent in SentOf(history, flow)
               where sent.Outcome is Outcome.Confirmed or Outcome.Queued
               from receiver in receivers(sent)
               where !handlers[IdOf(sent)].Any(node => receiver == AnyNode || node == receiver)
               select new Finding("lost", sent.At, $"{Describe(sent)} was not handled {(receiver == AnyNode ? "at all" : $"by {receiver}")}");
    }

    /// <summary>Finds refused messages that were handled, and wrong answers.</summary>
    protected static IEnumerable<Finding> Untruthful(History history, Flow flow)
    {
        var handled = HandledOf(history, flow).Select(IdOf).ToHashSet();
        return SentOf(history, flow)
            .Where(sent => sent.Outcome == Outcome.Wrong || (sent.Outcome == Outcome.Refused && handled.Contains(IdOf(sent))))
            .Select(static sent => new Finding("untruthful", sent.At, sent.Outcome == Outcome.Wrong ? Describe(sent) : $"{Describe(sent)} was handled"));
    }

    /// <summary>Finds messages that were handled again, unless <paramref name="isAllowed"/> accepts the first and the later handling.</summary>
    protected static IEnumerable<Finding> Repeated(History history, Flow flow, Func<Handled, Handled, bool> isAllowed)
        => from copies in HandledOf(history, flow).OrderBy(static handled => handled.At).GroupBy(static handled => (IdOf(handled), CopyOf(handled)))
           let first = copies.First()
           from again in copies.Skip(1)
           where !isAllowed(first, again)
           select new Finding("repeated", again.At, $"{flow} {first.Number} from {first.Sender} was handled by {first.Process}, and {again.At - first.At:F3} s later by {again.Process}");

    /// <summary>Finds messages that were first handled after a later one with the same key. A message with an unknown outcome may arrive late.</summary>
    protected static IEnumerable<Finding> OutOfOrder(History history, Flow flow)
    {
        var accepted = SentOf(history, flow).Where(static sent => sent.Outcome is Outcome.Confirmed or Outcome.Queued).Select(IdOf).ToHashSet();
        var firsts = HandledOf(history, flow)
            .Where(handled => accepted.Contains(IdOf(handled)))
            .OrderBy(static handled => handled.Began)
            .DistinctBy(static handled => (IdOf(handled), CopyOf(handled)));
        return from sequence in firsts.GroupBy(static handled => (handled.Sender, handled.Key, CopyOf(handled)))
               from pair in sequence.Zip(sequence.Skip(1))
               where pair.Second.Number < pair.First.Number
               select new Finding(
                   "out-of-order",
                   pair.Second.At,
                   $"{pair.Second.Process} handled {flow} {pair.Second.Number} from {pair.Second.Sender} after {pair.First.Process} had handled {pair.First.Number}");
    }

    protected static IEnumerable<Sent> SentOf(History history, Flow flow) => history.Of<Sent>().Where(sent => sent.Flow == flow);

    protected static IEnumerable<Handled> HandledOf(History history, Flow flow) => history.Of<Handled>().Where(handled => handled.Flow == flow);

    /// <summary>Finds operations that did not succeed although nothing had happened to the deployment.</summary>
    protected IEnumerable<Finding> FailedWithoutCause(History history, Flow flow)
        => SentOf(history, flow)
            .Where(sent => sent.Outcome != Outcome.Confirmed && sent.Began >= history.EventsBegan && !Causes(history, sent.Began, sent.At).Any())
            .Select(static sent => new Finding("failed", sent.At, Describe(sent)));

    private static (string Sender, long Number) IdOf(Sent sent) => (sent.Process, sent.Number);

    private static (string Sender, long Number) IdOf(Handled handled) => (handled.Sender, handled.Number);

    /// <summary>Each node has its own copy of a broadcast or an emitted message.</summary>
    private static string CopyOf(Handled handled) => handled.Flow is Flow.Broadcast or Flow.Emit ? handled.Node : AnyNode;
}

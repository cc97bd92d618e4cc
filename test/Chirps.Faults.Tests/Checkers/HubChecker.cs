using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>SignalR: a client gets each sender's messages once and in order, and misses some only in a failure. A result from a client is right, and fails only with a cause.</summary>
internal sealed class HubChecker() : DeliveryChecker("signalr", resumeSeconds: 10)
{
    /// <summary>A new client may first read messages that were sent before it had joined its group.</summary>
    private const double JoinSeconds = 2;

    protected override IEnumerable<Finding> Violations(History history) => [.. CheckSequences(history), .. Untruthful(history, Flow.HubResult), .. FailedWithoutCause(history, Flow.HubResult)];

    protected override IEnumerable<string> Tasks(History history)
        => from sender in history.Workers
           from receiver in history.Workers
           from task in (string[])[MessagesOf(sender, receiver), TaskOf(Flow.HubResult, sender, Entry.NodeOf(receiver))]
           select task;

    protected override IEnumerable<Success> Successes(History history, double since) =>
    [
        .. history.Of<HubReceived>().Where(one => one.At >= since).Select(static one => new Success(MessagesOf(one.Sender, one.Process), one.At)),
        .. Answered(history, Flow.HubResult, since),
    ];

    private static string MessagesOf(string sender, string receiver) => $"messages from {sender} to the client of {receiver}";

    private IEnumerable<Finding> CheckSequences(History history)
    {
        foreach (var sequence in history.Of<HubReceived>().OrderBy(static one => one.At).GroupBy(static one => MessagesOf(one.Sender, one.Process)))
        {
            var joined = Math.Max(sequence.First().At + JoinSeconds, history.EventsBegan);
            foreach (var (before, next) in sequence.Zip(sequence.Skip(1)))
            {
                var rule = (next.Number - before.Number) switch
                {
                    0 => "repeated",
                    < 0 => "out-of-order",
                    > 1 when before.At > joined && !HasFailureAsCause(history, before.At, next.At) => "lost",
                    _ => null,
                };
                if (rule is not null)
                {
                    yield return new Finding(rule, next.At, $"{sequence.Key}: {next.Number} followed {before.Number}");
                }
            }
        }
    }
}

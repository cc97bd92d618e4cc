using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

/// <summary>
/// A written history of two nodes in which every workload works. The events last from second 100 to 200, and the load ends at 300.
/// A test adds what must be rejected.
/// </summary>
internal sealed class Story
{
    public const string A = "n1.1";
    public const string B = "n2.1";

    private long _number = 1000;

    /// <param name="resumesAt">When the workloads first succeed after the events.</param>
    public Story(double resumesAt = 201)
    {
        History.Nodes.AddRange(["n1", "n2"]);
        History.Processes.AddRange([new ProcessRecord(A, 0), new ProcessRecord(B, 0)]);
        foreach (var at in (double[])[1, 301, 307])
        {
            Add(A, at, Ready()).Add(B, at, Ready());
        }

        Work(resumesAt);
        Work(299);
    }

    public History History { get; } = new() { StoreHost = "n1", EventsBegan = 100, EventsEnded = 200, LoadEnded = 300, HasTimedLoad = true };

    public static Status Ready(params string[] more) => new(true, "", [A, B, .. more], 0, [], 0);

    public Story Add(string process, double at, Entry entry)
    {
        History.Add(entry with { Process = process, At = at });
        return this;
    }

    public Story Fault(FaultKind kind, string? node, double from, double until)
    {
        History.Faults.Add(new Fault(kind, node, from) { Until = until });
        return this;
    }

    /// <summary>Adds an operation of <see cref="A"/> for node n2.</summary>
    public Story Send(double at, Flow flow, long number, Outcome outcome = Outcome.Confirmed) => Add(A, at, new Sent(flow, number, "n2", at, outcome));

    /// <summary>Adds a handler, which has run for 10 ms, of an operation of <see cref="A"/>.</summary>
    public Story Handle(double at, Flow flow, long number, string process = B) => Add(process, at, new Handled(flow, A, number, "n2", at - 0.01));

    /// <summary>Returns the rules that the checker finds broken.</summary>
    public string[] Rules(Checker checker) => [.. checker.Check(History).Select(static finding => finding.Rule).Distinct()];

    private void Work(double at)
    {
        Add(A, at, new Held("leader", 500, History.Of<Held>().FirstOrDefault(static held => held.Lease == "leader")?.Began ?? at));
        Add(A, at, new Occurred(History.Of<Occurred>().Count));
        foreach (var process in (string[])[A, B])
        {
            var began = process == A ? at : at + 0.5;
            Add(process, at, Ready()).Add(process, began + 0.1, new Held("turn", ++_number, began)).Add(process, began, new CounterWritten(_number, $"{_number}", began, Outcome.Confirmed));
            Add(process, began + 0.1, new Locked(began));
            foreach (var sender in (string[])[A, B])
            {
                var received = History.Of<HubReceived>().Count(one => one.Process == process && one.Sender == sender);
                Add(process, at, new HubReceived(sender, received + 1)).Add(process, at, new CacheEvicted(Entry.NodeOf(sender), 0));
            }

            foreach (var flow in Enum.GetValues<Flow>())
            {
                foreach (var (target, handlers) in TargetsOf(flow))
                {
                    Add(process, at, new Sent(flow, ++_number, target, at, Outcome.Confirmed));
                    Array.ForEach(handlers, handler => Add(handler, at, new Handled(flow, process, _number, target, at)));
                }
            }
        }
    }

    private static (string Target, string[] Handlers)[] TargetsOf(Flow flow) => flow switch
    {
        Flow.Channel or Flow.GrainCall or Flow.GrainEvent => [("a", [A]), ("b", [B]), ("c", [A])],
        Flow.Broadcast or Flow.Emit => [("", [A, B])],
        Flow.GrainChannel or Flow.Delayed => [("", [A])],
        Flow.Canceled => [("", [])],
        _ => [("n1", [A]), ("n2", [B])],
    };
}

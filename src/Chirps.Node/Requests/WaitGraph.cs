namespace Chirps.Node.Requests;

/// <summary>The responder of a topic on a node.</summary>
internal readonly record struct ResponderName(string Node, string Topic)
{
    public override string ToString() => $"'{Topic}' on {Node}";
}

/// <summary>A request, by its sender and that node's number for it.</summary>
internal readonly record struct RequestName(string Node, ulong Number);

/// <summary>A running handler that has sent a request, and has no answer yet.</summary>
/// <param name="Waiter">The responder of the handler.</param>
/// <param name="Concurrency">How many handlers that responder runs at a time.</param>
/// <param name="Handling">The request that the handler answers.</param>
/// <param name="Target">The responder that it has asked.</param>
/// <param name="Sent">The request that it has sent.</param>
internal readonly record struct HandlerWait(ResponderName Waiter, int Concurrency, RequestName Handling, ResponderName Target, RequestName Sent);

/// <summary>Finds the requests that can never be answered, because responders wait for each other.</summary>
internal sealed class WaitGraph
{
    private readonly List<HandlerWait> _stuck;

    public WaitGraph(IEnumerable<HandlerWait> waits)
    {
        // A wait can end unless the handler of its request is stuck, or all handlers of its target are. Each one that can end may free others.
        _stuck = [.. waits];
        for (var removed = 1; removed > 0;)
        {
            var (running, full) = (Running, FullResponders(_stuck).Select(static wait => wait.Waiter).ToHashSet());
            removed = _stuck.RemoveAll(wait => !running.Contains(wait.Sent) && !full.Contains(wait.Target));
        }
    }

    private HashSet<RequestName> Running => [.. _stuck.Select(static wait => wait.Handling)];

    /// <summary>Returns one wait of each responder whose handlers all wait.</summary>
    public static IEnumerable<HandlerWait> FullResponders(IEnumerable<HandlerWait> waits) => waits
        .GroupBy(static wait => wait.Waiter)
        .Where(static group => group.DistinctBy(static wait => wait.Handling).Count() >= group.First().Concurrency)
        .Select(static group => group.First());

    /// <summary>Returns the responders that one waits for and that wait for it, including itself; none if it is in no cycle.</summary>
    public List<ResponderName> CycleOf(ResponderName responder)
    {
        var awaited = Reach(responder, _stuck.ToLookup(static wait => wait.Waiter, static wait => wait.Target));
        var waiting = Reach(responder, _stuck.ToLookup(static wait => wait.Target, static wait => wait.Waiter));
        return [.. awaited.Intersect(waiting).OrderBy(static one => one.ToString(), StringComparer.Ordinal)];
    }

    /// <summary>Returns the requests in its queue that a responder must fail. Only the first one of a cycle fails any, so that the requests to the others succeed.</summary>
    public RequestName[] VictimsAt(ResponderName responder)
    {
        var (cycle, running) = (CycleOf(responder), Running);
        var queued = _stuck.Where(wait => cycle.Contains(wait.Waiter) && !running.Contains(wait.Sent)).ToLookup(static wait => wait.Target, static wait => wait.Sent);
        return cycle.Find(queued.Contains) == responder ? [.. queued[responder]] : [];
    }

    private static HashSet<ResponderName> Reach(ResponderName start, ILookup<ResponderName, ResponderName> edges)
    {
        var reached = new HashSet<ResponderName>();
        for (var open = new Stack<ResponderName>([start]); open.TryPop(out var from);)
        {
            foreach (var to in edges[from].Where(reached.Add))
            {
                open.Push(to);
            }
        }

        return reached;
    }
}

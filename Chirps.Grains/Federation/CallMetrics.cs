using Chirps.Node;
using Chirps.Node.Metrics;

namespace Chirps.Grains.Federation;

/// <summary>The outcome of a call to another cluster, as the caller sees it. The values of the label <c>outcome</c>.</summary>
internal enum CallOutcome
{
    /// <summary>The grain returned a result or threw an exception.</summary>
    Answered,

    /// <summary>The grain did not execute it.</summary>
    NotExecuted,

    /// <summary>The grain may have executed it.</summary>
    Unknown,

    /// <summary>The caller canceled it.</summary>
    Canceled,
}

/// <summary>The result of a call from another cluster. The values of the label <c>result</c>.</summary>
internal enum ServedCallResult
{
    /// <summary>A grain executed it.</summary>
    Executed,

    /// <summary>The interface is not open to the calling cluster.</summary>
    NotOpen,

    /// <summary>This silo does not have the method, or could not read the arguments.</summary>
    NotUnderstood,

    /// <summary>Too many calls were running. Counts messages, which can contain several calls.</summary>
    Busy,

    /// <summary>The result could not be delivered to the caller's node.</summary>
    ResultLost,
}

/// <summary>The metrics of calls between clusters.</summary>
internal sealed class CallMetrics
{
    private readonly CounterFamily _calls;
    private readonly CounterFamily _served;
    private readonly CounterFamily _repeated;
    private Func<long> _waiting = static () => 0;
    private Func<long> _running = static () => 0;

    public CallMetrics(INodeContext node)
    {
        _calls = node.Metrics.Counter("chirps.cluster.calls", "{call}", "Calls to grains of other Orleans clusters, by outcome.", MetricLabels.Of<CallOutcome>("outcome"));
        _served = node.Metrics.Counter("chirps.cluster.calls.served", "{call}", "Calls from other Orleans clusters to grains of this one, by result.", MetricLabels.Of<ServedCallResult>("result"));
        _repeated = node.Metrics.Counter("chirps.cluster.calls.repeated", "{call}", "Calls to other Orleans clusters that were sent again, usually to another node.");
        node.Metrics.Gauge("chirps.cluster.calls.waiting", "{call}", "Calls to other Orleans clusters that are waiting for a result.", () => _waiting());
        node.Metrics.Gauge("chirps.cluster.calls.running", "{call}", "Calls from other Orleans clusters that grains are executing.", () => _running());
    }

    /// <summary>Sets the functions that the gauges read.</summary>
    public void Observe(Func<long> waiting, Func<long> running) => (_waiting, _running) = (waiting, running);

    public void Ended(CallOutcome outcome) => _calls.Add((int)outcome);

    public void Repeated() => _repeated.Add();

    public void Served(ServedCallResult result) => _served.Add((int)result);
}

using Chirps.Node.Metrics;

namespace Chirps.Consensus;

/// <summary>The metrics of leases, in the node's metric table.</summary>
internal sealed class ConsensusMetrics
{
    private readonly CounterFamily _granted;
    private readonly CounterFamily _lost;
    private readonly CounterFamily _runs;
    private readonly CounterFamily _failedRuns;
    private int _held;

    /// <param name="table">The node's metric table.</param>
    /// <param name="isVoting">Whether this node votes and knows a leader.</param>
    public ConsensusMetrics(MetricTable table, Func<bool> isVoting)
    {
        _granted = table.Counter("chirps.leases.granted", "{lease}", "Leases granted to this node.");
        _lost = table.Counter("chirps.leases.lost", "{lease}", "Leases that this node lost before it released them.");
        _runs = table.Counter("chirps.schedules.runs", "{run}", "Runs of scheduled work that this node has started.");
        _failedRuns = table.Counter("chirps.schedules.failures", "{run}", "Runs of scheduled work on this node that ended with an exception.");
        table.Gauge("chirps.leases.held", "{lease}", "Leases that this node holds.", () => Volatile.Read(ref _held));
        table.Gauge("chirps.consensus.voting", "1", "1 while this node is a voter and can reach a majority of the voters; otherwise 0.", () => isVoting() ? 1 : 0);
    }

    public void RunStarted() => _runs.Add();

    public void RunFailed() => _failedRuns.Add();

    public void Granted()
    {
        _granted.Add();
        Interlocked.Increment(ref _held);
    }

    /// <summary>Counts a lost lease. Call it at the time of the loss, because the holder may release the lease much later.</summary>
    public void Lost() => _lost.Add();

    public void Released() => Interlocked.Decrement(ref _held);
}

using Chirps.Consensus.Schedules;
using Chirps.Node.Metrics;

namespace Chirps.Consensus;

/// <summary>The metrics of leases, in the node's metric table.</summary>
internal sealed class ConsensusMetrics
{
    private readonly CounterFamily _granted;
    private readonly CounterFamily _lost;
    private readonly CounterFamily _failedClasses;
    private readonly CounterFamily _runs;
    private readonly CounterFamily _failedRuns;
    private readonly CounterFamily _givenUpRuns;
    private readonly CounterFamily _refused;
    private readonly CounterFamily _deferred;
    private readonly CounterFamily _forwarded;
    private readonly CounterFamily _unknownWrites;
    private int _held;

    /// <param name="table">The node's metric table.</param>
    /// <param name="isVoting">Whether this node votes and knows a leader.</param>
    /// <param name="isUsed">Whether this node has used the voters.</param>
    /// <param name="quotas">What this node has in progress.</param>
    /// <param name="stored">What its replica holds.</param>
    public ConsensusMetrics(MetricTable table, Func<bool> isVoting, Func<bool> isUsed, RequestQuotas quotas, Func<Usage> stored)
    {
        _granted = table.Counter("chirps.leases.granted", "{lease}", "Leases granted to this node.");
        _lost = table.Counter("chirps.leases.lost", "{lease}", "Leases that this node lost before it released them.");
        _failedClasses = table.Counter("chirps.leases.failures", "{failure}", "Exceptions of leader and shard classes on this node, and failures of any class to ask for its lease.");
        _runs = table.Counter("chirps.schedules.runs", "{run}", "Runs of scheduled work that this node has started.");
        _failedRuns = table.Counter("chirps.schedules.failures", "{run}", "Runs of scheduled work on this node that ended with an exception.");
        _givenUpRuns = table.Counter("chirps.schedules.given_up", "{occurrence}", "Occurrences of schedules that this node gave up, because four runs had crashed.");
        table.Gauge(
            "chirps.schedules.failing.age",
            "s",
            "For how long a schedule of this node has failed in every run, on whichever node. /readyz names it.",
            () => (long)FailingSchedules.Age.TotalSeconds);
        table.Gauge("chirps.leases.held", "{lease}", "Leases that this node holds.", () => Volatile.Read(ref _held));
        table.Gauge("chirps.consensus.voting", "1", "1 while this node is a voter and can reach a majority of the voters; otherwise 0.", () => isVoting() ? 1 : 0);
        table.Gauge("chirps.consensus.used", "1", "1 once this node has asked the voters for a lease or a value, as schedules do; otherwise 0.", () => isUsed() ? 1 : 0);
        _refused = table.Counter("chirps.consensus.refused", "{call}", "Calls for leases and values on this node that were refused because of a limit.", MetricLabels.Of<Limit>("limit"));
        _deferred = table.Counter("chirps.consensus.deferred", "{request}", "Requests that this voter was too busy for. Their senders repeat them.");
        _forwarded = table.Counter("chirps.consensus.forwarded", "{request}", "Requests that this voter forwarded to the leader, because their senders did not reach it.");
        _unknownWrites = table.Counter("chirps.values.unknown_writes", "{write}", "Writes of agreed values on this node whose outcome is unknown.");
        var counted = MetricLabels.Of("limit", Enum.GetValues<Limit>().Where(static limit => limit != Limit.Size).Select(static limit => MetricTable.Label(limit.ToString())));
        table.Gauge("chirps.consensus.usage", "{item}", "How much of each limit of leases and values is in use. Only voters report the limits of the group.", counted, index => (Limit)index switch
        {
            Limit.Waits => quotas.Waits.Used,
            Limit.LeaseTimes => quotas.LeaseTimes.Used,
            var limit => stored()[limit],
        });
    }

    public FailingSchedules FailingSchedules { get; } = new();

    /// <summary>Counts a refusal. A limit that only a later version knows counts as a size.</summary>
    public void Refused(Limit limit) => _refused.Add(Math.Min((int)limit, (int)Limit.Size));

    public void Deferred() => _deferred.Add();

    public void Forwarded() => _forwarded.Add();

    public void WriteUnknown() => _unknownWrites.Add();

    public void RunStarted() => _runs.Add();

    public void RunFailed() => _failedRuns.Add();

    public void RunGivenUp() => _givenUpRuns.Add();

    public void ClassFailed() => _failedClasses.Add();

    public void Granted()
    {
        _granted.Add();
        Interlocked.Increment(ref _held);
    }

    /// <summary>Counts a lost lease. Call it at the time of the loss, because the holder may release the lease much later.</summary>
    public void Lost() => _lost.Add();

    public void Released() => Interlocked.Decrement(ref _held);
}

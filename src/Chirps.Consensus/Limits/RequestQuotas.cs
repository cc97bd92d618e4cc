using Chirps.Consensus.Wire;

namespace Chirps.Consensus;

/// <summary>The requests that a node can have in progress, by purpose, so that one kind of load cannot stop the others. Renewals of this node's sessions have no quota.</summary>
/// <param name="requests">The requests that the transport allows. The shares of it add up to fifteen sixteenths, which leaves room for renewals.</param>
internal sealed class RequestQuotas(int requests)
{
    private readonly Quota _forwardedWaits = new(Sixteenths(requests, 2));
    private readonly Quota _forwardedRenewals = new(Sixteenths(requests, 1));
    private readonly Quota _forwardedCalls = new(Sixteenths(requests, 1));

    /// <summary>This node's waits for leases, and the names that it watches.</summary>
    public Quota Waits { get; } = new(Sixteenths(requests, 10));

    /// <summary>The number of this node's other requests. Further ones wait for their turn.</summary>
    public int Calls { get; } = Sixteenths(requests, 1);

    /// <summary>The kinds of sessions that this node has open.</summary>
    public Quota LeaseTimes { get; } = new(ConsensusLimits.LeaseTimesMax);

    /// <summary>The waits and watches of all nodes at this voter.</summary>
    public Quota ServedWaits { get; } = new(50_000);

    /// <summary>The reads at this voter. Renewals are reads too, and get the other half of what the replica allows.</summary>
    public Quota ServedReads { get; } = new(8192);

    /// <summary>Returns the quota for a request that this voter forwards to the leader.</summary>
    public Quota Forwarded(VoterRequest request) => request switch
    {
        RenewRequest => _forwardedRenewals,
        AcquireRequest { Wait.Ticks: > 0 } => _forwardedWaits,
        _ => _forwardedCalls,
    };

    private static int Sixteenths(int total, int count) => Math.Max(1, total * count / 16);
}

using Chirps.Consensus.Voting;

namespace Chirps.Consensus.Sessions;

/// <summary>What every node with leases and values has, whether it votes or not.</summary>
internal sealed record ConsensusNode(ConsensusOptions Options, KnownGroup Group, VoterChannel Channel, VoterDisk Disk, RequestQuotas Quotas, ConsensusMetrics Metrics, ConsensusLog Log)
{
    /// <summary>Counts and logs a lease that this node has lost before it released it.</summary>
    public void ReportLost(Lease lease, string why)
    {
        Metrics.Lost();
        Log.LogLost(lease.Name, lease.Fence, why);
    }
}

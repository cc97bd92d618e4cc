using Chirps.Consensus.Leases;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Voting;
using Chirps.Node;

namespace Chirps.Consensus.Sessions;

/// <summary>What every node with leases and values has, whether it votes or not.</summary>
internal sealed record ConsensusNode(
    INodeContext Mesh, ConsensusOptions Options, KnownGroup Group, VoterChannel Channel, VoterDisk Disk, RequestQuotas Quotas, ConsensusMetrics Metrics, ConsensusLog Log)
{
    /// <summary>Sends, answers and renews, so that leases do not depend on the thread pool.</summary>
    public WorkThread Thread { get; } = Mesh.Thread;

    /// <summary>The leaders, shards and schedules of this node that keep failing.</summary>
    public Setbacks Setbacks { get; } = new(TimeProvider.System);

    public FailingSchedules FailingSchedules => Metrics.FailingSchedules;

    /// <summary>Whether the thread pool has run no new work for so long that other nodes should do the work of this one.</summary>
    public bool IsHung => Mesh.Pool.Waiting >= Options.HangTimeout;

    /// <summary>Counts and logs a lease that this node has lost before it released it.</summary>
    public void ReportLost(Lease lease, string why)
    {
        Metrics.Lost();
        Log.LogLost(lease.Name, lease.Fence, why);
    }

    /// <summary>Records that the loss of a lease has interrupted its work.</summary>
    /// <returns>How long to wait before asking for the lease again, so that a sounder node gets it.</returns>
    public TimeSpan PauseAfterLoss(Lease lease)
    {
        // An operator and a stop say nothing about the work.
        if (lease.WasRevoked || !lease.HasExpired)
        {
            return TimeSpan.Zero;
        }

        var count = Setbacks.Add(lease.Name, "lost its lease");
        var pause = Setbacks.PauseAfter(count);
        if (pause > TimeSpan.Zero)
        {
            Log.LogInterrupted(lease.Name, count, pause);
        }

        return pause;
    }
}

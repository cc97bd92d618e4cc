using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Voting;

/// <summary>What this node knows about the group of voters, and whether it needs one. Thread-safe.</summary>
internal sealed class KnownGroup(MeshObserver observer, LocalReplica replica)
{
    private volatile MeshSnapshot _mesh = observer.Observe(replica.ViewWith(null));
    private volatile bool _isWanted;
    private volatile bool _isUsed;

    /// <summary>The mesh at the last <see cref="Update"/>.</summary>
    public MeshSnapshot Mesh => _mesh;

    /// <inheritdoc cref="LocalReplica.Self" />
    public VoterId Self => replica.Self;

    /// <summary>A recent status of the local replica; <see langword="null"/> if there is none.</summary>
    public GroupStatus? Status => replica.Running?.Status;

    /// <summary>Whether the local replica knows a leader.</summary>
    public bool HasLeader => Status is { Leader.Length: > 0 };

    /// <summary>The current voters, as far as this node knows.</summary>
    public IReadOnlyList<VoterId> Voters => Status is { Voters.Length: > 0 } status
        ? _mesh.CurrentVoters([.. status.Voters.Split(',').Select(VoterId.Parse)], status.Commit)
        : _mesh.CurrentVoters([], null);

    /// <summary>Whether this node is one of the <see cref="Voters"/> and runs a replica. The replica of a former voter is outdated.</summary>
    public bool IsVoter => replica.Running is not null && Voters.Contains(Self);

    /// <summary>The group that this node uses; the default value if it knows none. Another group has other terms, and may have other leases and values.</summary>
    public Origin Origin => _mesh.Group?.Origin ?? default;

    public bool IsWanted => _isWanted;

    public bool IsUsed => _isUsed;

    /// <summary>Records that something on this node uses the voters. A mesh that does not use leases has no voters, and no traffic between them.</summary>
    public void MarkWanted()
    {
        if (!_isWanted)
        {
            _isWanted = true;
            observer.Changed.Raise();
        }
    }

    /// <summary>Records that this node needs the voters, so that its health reports their absence.</summary>
    public void MarkUsed() => _isUsed = true;

    /// <summary>Observes the mesh again. Only <see cref="StepRunner"/> calls it.</summary>
    public MeshSnapshot Update(ReplicaReport? report) => _mesh = observer.Observe(replica.ViewWith(report));
}

using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Voting;

/// <summary>A copy of what the decisions about voters need from a <see cref="RaftCore"/>, which belongs to another thread. Immutable.</summary>
internal sealed class ReplicaReport(MeshInstant now, RaftCore core, Origin origin, long revision)
{
    /// <summary>The counter of fences and versions.</summary>
    public long Revision => revision;

    public GroupRecord Committed { get; } = new(origin, core.Commit, core.CommittedConfiguration.Voters);

    /// <summary>The voters, including a change that is not committed yet.</summary>
    public IReadOnlyList<VoterId> Voters { get; } = core.Configuration.Voters;

    public LogEndReply LogEnd { get; } = new(core.TermAt(core.Last) ?? 0, core.Last);

    /// <inheritdoc cref="RaftCore.HasLostEntries" />
    public bool HasLostEntries { get; } = core.HasLostEntries;

    /// <inheritdoc cref="RaftCore.Leader" />
    public VoterId Leader { get; } = core.Leader;

    public bool IsLeader { get; } = core.Role == RaftRole.Leader;

    /// <inheritdoc cref="RaftCore.IsSettled" />
    public bool IsSettled { get; } = core.IsSettled;

    /// <inheritdoc cref="RaftCore.ActiveVoters" />
    public IReadOnlySet<VoterId> Answering { get; } = core.ActiveVoters;

    /// <inheritdoc cref="RaftCore.Learners" />
    public IReadOnlyList<VoterId> Learners { get; } = core.Learners;

    /// <summary>The learners that can get a vote.</summary>
    public IReadOnlyList<VoterId> CaughtUp { get; } = [.. core.Learners.Where(learner => core.HasCaughtUp(now, learner))];

    /// <summary>The learners that are silent or too slow.</summary>
    public IReadOnlyList<VoterId> Stalled { get; } = [.. core.Learners.Where(learner => core.IsStalled(now, learner))];
}

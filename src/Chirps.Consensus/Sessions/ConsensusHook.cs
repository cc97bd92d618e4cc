using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>The additional work of the consensus replica: ends expired sessions while it leads, and answers requests that wait for a change. Its methods run on the loop of the replica.</summary>
internal sealed class ConsensusHook(SessionExpiry expiry, Admission admission, ConsensusLog log) : IReplicaHook<ConsensusState>
{
    private readonly Dictionary<StatePart, HashSet<Func<ConsensusState, bool>>> _conditions = [];
    private volatile LeaderRoute _leader = new(default);

    public SessionExpiry Expiry => expiry;

    public Admission Admission => admission;

    /// <summary>The revision to which a single voter raises its fences before it grants any; 0 for none.</summary>
    /// <remarks>After a power failure, damage at the end of the log looks like an interrupted write, and no other voter has the entries.</remarks>
    public long RevisionFloor { get; set; }

    /// <summary>The leader that the replica follows, or is. Thread-safe.</summary>
    public LeaderRoute Leader => _leader;

    /// <summary>A recent usage of the state, for metrics. Thread-safe for each field.</summary>
    public Usage Usage { get; private set; }

    /// <summary>Evaluates a condition now, and after each change of a part of the state, until it returns <see langword="true"/>.</summary>
    public void Add(ConsensusState state, StatePart part, Func<ConsensusState, bool> condition)
    {
        if (condition(state))
        {
            return;
        }

        if (!_conditions.TryGetValue(part, out var conditions))
        {
            _conditions[part] = conditions = [];
        }

        conditions.Add(condition);
    }

    /// <summary>Removes a condition whose request has ended.</summary>
    public void Remove(StatePart part, Func<ConsensusState, bool> condition)
    {
        if (_conditions.TryGetValue(part, out var conditions) && conditions.Remove(condition) && conditions.Count == 0)
        {
            _conditions.Remove(part);
        }
    }

    public void Applied(ConsensusState state)
    {
        Usage = state.Usage;
        var parts = state.TakeChanged();
        if (state.IsRestored)
        {
            (state.IsRestored, parts) = (false, [.. _conditions.Keys]);
        }

        foreach (var part in parts)
        {
            if (_conditions.TryGetValue(part, out var conditions) && conditions.RemoveWhere(condition => condition(state)) > 0 && conditions.Count == 0)
            {
                _conditions.Remove(part);
            }
        }
    }

    public MeshInstant Advance(MeshInstant now, RaftCore core, ConsensusState state)
    {
        if (_leader.Node != core.Leader.Node)
        {
            var former = _leader;
            _leader = new LeaderRoute(core.Leader.Node);
            former.Replace();
            Report(former.Node, core);
        }

        if (RevisionFloor > 0 && core.Configuration.Voters.Count == 1 && core.TryPropose(new RaiseCommand(RevisionFloor).Encode(), out _))
        {
            RevisionFloor = 0;
        }

        return expiry.Advance(now, core, state);
    }

    private void Report(MemberId former, RaftCore core)
    {
        if (core.Leader.IsDefault)
        {
            log.LogLeaderLost(former, core.Term);
        }
        else
        {
            log.LogLeader(core.Leader.Node, core.Term);
        }
    }
}

using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.State;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>The additional work of the consensus replica: ends expired sessions while it leads, and answers requests that wait for a change. Used only on the loop of the replica.</summary>
internal sealed class GroupDuty(SessionKeeper keeper) : IGroupDuty<ConsensusState>
{
    private readonly Dictionary<string, List<Func<ConsensusState, bool>>> _waiting = [];

    public SessionKeeper Keeper => keeper;

    /// <summary>Evaluates a condition about a name now, and after each change of the name, until it returns <see langword="true"/>.</summary>
    public void Ask(ConsensusState state, string name, Func<ConsensusState, bool> question)
    {
        if (question(state))
        {
            return;
        }

        if (!_waiting.TryGetValue(name, out var questions))
        {
            _waiting[name] = questions = [];
        }

        questions.Add(question);
    }

    /// <summary>Removes a condition whose request has timed out.</summary>
    public void Forget(string name, Func<ConsensusState, bool> question)
    {
        if (_waiting.TryGetValue(name, out var questions) && questions.Remove(question) && questions.Count == 0)
        {
            _waiting.Remove(name);
        }
    }

    public void Applied(ConsensusState state)
    {
        var names = state.TakeTouched();
        if (state.IsRestored)
        {
            (state.IsRestored, names) = (false, [.. _waiting.Keys]);
        }

        foreach (var name in names)
        {
            if (_waiting.TryGetValue(name, out var questions) && questions.RemoveAll(question => question(state)) > 0 && questions.Count == 0)
            {
                _waiting.Remove(name);
            }
        }
    }

    public MeshInstant Advance(MeshInstant now, RaftCore core, ConsensusState state) => keeper.Advance(now, core, state);
}

using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <content>
/// Replicas that copy the log before they get a vote. A new voter counts for the majority at once, so one that is still starting or copying can stop the group.
/// Only the leader knows its learners. They are not in the log, and need nothing but the code of a follower.
/// </content>
internal sealed partial class RaftCore
{
    /// <summary>A learner with a slow disk has no quick round while others write. After this many, it gets its vote anyway, so that the group does not stay without it.</summary>
    private const int LearnerRoundsMax = 3;

    /// <summary>How long a learner may stay without a reply.</summary>
    private static readonly TimeSpan _learnerSilence = TimeSpan.FromSeconds(3);

    /// <summary>How long a learner that replies may need for one round.</summary>
    private static readonly TimeSpan _learnerRound = TimeSpan.FromSeconds(30);

    private readonly List<Learner> _learners = [];

    /// <summary>The replicas that this leader sends its log to, and that have no vote.</summary>
    public IReadOnlyList<VoterId> Learners => [.. _learners.Select(static learner => learner.Id)];

    /// <summary>Sets the learners. Those that remain keep their progress. Ignores voters, and has no effect unless this replica leads.</summary>
    public void SetLearners(MeshInstant now, IReadOnlyList<VoterId> learners)
    {
        if (Role != RaftRole.Leader)
        {
            return;
        }

        _learners.RemoveAll(learner => !learners.Contains(learner.Id));
        ForgetFormerFollowers();
        foreach (var added in learners.Where(learner => learner != Self && !_progress.ContainsKey(learner)))
        {
            _learners.Add(new Learner(added, _log.Last, RoundBeganAt: now, HeardAt: now));
            _progress[added] = new Progress(_log.Last + 1);
            _heartbeatAt = MeshInstant.Min(_heartbeatAt, now + _settings.Heartbeat);
        }
    }

    /// <summary>Whether a learner replies, and is as close to the leader as it gets.</summary>
    public bool HasCaughtUp(MeshInstant now, VoterId id)
        => _learners.Exists(learner => learner.Id == id && now - learner.HeardAt < _settings.Election && (learner.LastRound < _settings.Election || learner.Rounds >= LearnerRoundsMax));

    /// <summary>Whether a learner has stopped replying, or is too slow to catch up.</summary>
    public bool IsStalled(MeshInstant now, VoterId id)
        => _learners.Exists(learner => learner.Id == id && (now - learner.HeardAt > _learnerSilence || now - learner.RoundBeganAt > _learnerRound));

    /// <summary>The replicas that this leader sends its log to.</summary>
    private IEnumerable<VoterId> Followers() => _learners.Count == 0 ? Peers() : Peers().Concat(Learners);

    private void ForgetFormerFollowers()
    {
        foreach (var former in _progress.Keys.Except(Followers()).ToArray())
        {
            _progress.Remove(former);
        }
    }

    private void RecordLearnerReply(MeshInstant now, VoterId from)
    {
        for (var index = 0; index < _learners.Count; index++)
        {
            if (_learners[index].Id == from)
            {
                _learners[index] = _learners[index].AfterReply(now, MatchOf(from), _log.Last);
            }
        }
    }
}

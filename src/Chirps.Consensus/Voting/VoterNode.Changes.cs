using System.Collections.Concurrent;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <content>Adds and removes voters while this node leads.</content>
internal sealed partial class VoterNode
{
    /// <summary>How often the leader checks whether its learners have caught up.</summary>
    private static readonly TimeSpan _learnerPause = TimeSpan.FromMilliseconds(10);

    /// <summary>How long a member may take to start a replica, unless a stopping voter waits. It compiles code and syncs files for that, often while its process starts.</summary>
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a member that did not start a replica, or did not catch up, is passed over.</summary>
    private static readonly TimeSpan _refusalTime = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<MemberId, long> _refusedAt = [];

    /// <summary>Makes the next change, if any, to reach the intended set of voters. Call it exclusively.</summary>
    /// <returns>How long to wait before the next one.</returns>
    private async Task<TimeSpan> ChangeVotersAsync()
    {
        if (_running?.Raft is not { } raft || _isReleased)
        {
            return _pause;
        }

        foreach (var expired in _refusedAt.Where(refusal => _time.GetElapsedTime(refusal.Value) > _refusalTime))
        {
            _refusedAt.TryRemove(expired);
        }

        var isHandingOver = Voters.Any(voter => _known.Find(voter.Node) is { IsAlive: true, Stop: not StopPhase.None });
        if (isHandingOver)
        {
            // An idle leader sends few heartbeats. A read shows at once which voters answer.
            await raft.ReadAsync(Group, static _ => { }).WaitAsync(_stopping.Token).ConfigureAwait(false);
        }

        var (voters, answering, learners) = await InspectAsync(static (core, _) => (core.Configuration.Voters, core.ActiveVoters, core.Learners)).ConfigureAwait(false);
        if (voters is null)
        {
            return _pause;
        }

        var mesh = Observe(_known.Own);
        if (isHandingOver && _plan.AwaitsSuccessor(voters, mesh))
        {
            // Passing over a slow member helps only if there is another one.
            _refusedAt.Clear();
            return _shortPause;
        }

        var joining = _plan.Joining(voters, mesh);
        var timeout = isHandingOver ? _requestTimeout : _joinTimeout;
        var started = await Task.WhenAll(joining.Except(learners).Select(member => TryStartReplicaAsync(member, timeout))).ConfigureAwait(false);
        var learning = joining.Where(member => !_refusedAt.ContainsKey(member.Node)).ToArray();
        var haveCaughtUp = await HaveCaughtUpAsync(learning).ConfigureAwait(false);
        if (started.Contains(false) || _plan.Next(voters, answering, haveCaughtUp, mesh) is not { } next)
        {
            var pause = isHandingOver ? _shortPause : _pause;
            return joining.Count > 0 ? _learnerPause : pause;
        }

        var changed = await raft.ChangeAsync(Group, next.Voter, next.Joins).WaitAsync(_stopping.Token).ConfigureAwait(false);
        LogChanged(next.Voter.ToString(), next.Joins ? "joins" : "leaves", changed.Kind);
        return changed.Kind == AnswerKind.Applied ? TimeSpan.Zero : _shortPause;
    }

    private async Task<bool> TryStartReplicaAsync(VoterId member, TimeSpan timeout)
    {
        var isAccepted = await SendAsync(member.Node, new JoinRequest(_disk.Origin), timeout, _stopping.Token).ConfigureAwait(false) is AcceptedReply;
        if (!isAccepted)
        {
            PassOver(member);
        }

        return isAccepted;
    }

    /// <summary>Sends the log to exactly these members besides the voters, and passes over those that are stalled.</summary>
    /// <returns>Whether all of them can get a vote now.</returns>
    private async Task<bool> HaveCaughtUpAsync(VoterId[] learners)
    {
        var (haveCaughtUp, stalled) = await InspectAsync((now, core, _) =>
        {
            core.SetLearners(now, learners);
            return (learners.All(learner => core.HasCaughtUp(now, learner)), learners.Where(learner => core.IsStalled(now, learner)).ToArray());
        }).ConfigureAwait(false);

        foreach (var learner in stalled ?? [])
        {
            PassOver(learner);
            LogStalled(learner.ToString());
        }

        return haveCaughtUp;
    }

    private void PassOver(VoterId member) => _refusedAt[member.Node] = _time.GetTimestamp();

    [LoggerMessage(6001, LogLevel.Information, "{Voter} {Change} the voters: {Answer}")]
    private partial void LogChanged(string voter, string change, AnswerKind answer);

    [LoggerMessage(6028, LogLevel.Information, "{Voter} gets no vote yet, because it did not copy the leases and values in time")]
    private partial void LogStalled(string voter);
}

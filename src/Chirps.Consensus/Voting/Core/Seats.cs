using Chirps.Consensus.Raft;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Voting;

/// <summary>The steps in which a leader adds, removes and releases voters, by the rules of <see cref="VoterPlan"/>.</summary>
internal sealed class Seats(VoterPlan plan)
{
    /// <summary>How often the leader checks whether its learners have caught up.</summary>
    private static readonly TimeSpan _learnerPause = TimeSpan.FromMilliseconds(10);

    /// <summary>How long a member may take to start a replica, unless a stopping voter waits. It compiles code and syncs files for that, often while its process starts.</summary>
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a member that did not start a replica, or did not catch up, is passed over.</summary>
    private static readonly TimeSpan _refusalTime = TimeSpan.FromSeconds(5);

    private readonly List<(MemberId Node, MeshInstant At)> _refusals = [];

    /// <summary>Whether this leader has allowed itself to stop. It then begins no change, because it could not complete it.</summary>
    private bool _isReleased;

    /// <summary>Makes the next change, if any, to reach the intended set of voters.</summary>
    /// <remarks>An idle leader sends few heartbeats. During a handover, a read first shows which voters answer.</remarks>
    public Step Steer(Situation situation) => IsHandingOver(situation)
        ? new Step.Ask([(situation.Mesh.Self.Node, ReadRequest.Probe)], Step.RequestTimeout, (later, _) => Invite(later))
        : Invite(situation);

    /// <summary>Answers whether a node that has drained can stop. It cannot between the decision for a change and its commit.</summary>
    public Reply Release(Situation situation, MemberId node)
    {
        if (situation.Replica is not { IsSettled: true } leader || !plan.MayStop(node, leader.Voters, WithRefusals(situation)))
        {
            return DeclinedReply.Busy;
        }

        _isReleased |= node == situation.Mesh.Self.Node;
        return new ReleasedReply(leader.Committed);
    }

    private static bool IsHandingOver(Situation situation) => situation.Voters.Any(voter => situation.Mesh.Find(voter.Node) is { IsAlive: true, Stop: not StopPhase.None });

    /// <summary>Asks the members that join next to start a replica.</summary>
    private Step Invite(Situation situation)
    {
        VoterId[] invited = SettledLeader(situation) is { } leader ? [.. plan.Joining(leader.Voters, WithRefusals(situation)).Except(leader.Learners)] : [];
        if (invited.Length == 0)
        {
            return Change(situation, []);
        }

        var timeout = IsHandingOver(situation) ? Step.RequestTimeout : _joinTimeout;
        return new Step.Ask([.. invited.Select(member => (member.Node, new JoinRequest(situation.Mesh.Own.Stored)))], timeout, (later, replies) =>
        {
            var started = invited.Where((_, index) => replies[index] is AcceptedReply).ToArray();
            PassOver(later.Now, invited.Except(started));
            return Change(later, started);
        });
    }

    /// <summary>Sends the log to the members that join next, and changes the voters when the majority allows it.</summary>
    /// <param name="situation">The situation.</param>
    /// <param name="started">The members that have just started a replica.</param>
    private Step.Done Change(Situation situation, VoterId[] started)
    {
        if (SettledLeader(situation) is not { } leader)
        {
            return new Step.Done(Step.ShortPause);
        }

        var mesh = WithRefusals(situation);
        if (IsHandingOver(situation) && plan.AwaitsSuccessor(leader.Voters, mesh))
        {
            // Passing over a slow member helps only if there is another one.
            _refusals.Clear();
            return new Step.Done(Step.ShortPause);
        }

        var joining = plan.Joining(leader.Voters, mesh);
        var learners = joining.Intersect(leader.Learners.Concat(started)).ToArray();
        var stalled = learners.Intersect(leader.Stalled).ToArray();
        PassOver(situation.Now, stalled);

        // A member gets no vote before it runs a replica.
        var change = learners.Length == joining.Count ? plan.Next(leader.Voters, leader.Answering, learners.All(leader.CaughtUp.Contains), mesh) : null;
        var hasEffect = change is not null || stalled.Length > 0 || !learners.SequenceEqual(leader.Learners);
        var pause = change is not null || IsHandingOver(situation) ? Step.ShortPause : Step.LongPause;
        return new Step.Done(joining.Count > 0 ? _learnerPause : pause)
        {
            Effect = hasEffect ? new Effect.Reconfigure(learners, stalled, change) : null,
        };
    }

    /// <summary>Returns the replica if it may begin a change.</summary>
    private ReplicaReport? SettledLeader(Situation situation) => situation.Replica is { IsSettled: true } && !_isReleased ? situation.Replica : null;

    private void PassOver(MeshInstant now, IEnumerable<VoterId> members) => _refusals.AddRange(members.Select(member => (member.Node, now)));

    private MeshSnapshot WithRefusals(Situation situation)
    {
        _refusals.RemoveAll(refusal => situation.Now - refusal.At > _refusalTime);
        var members = situation.Mesh.Members.Select(member => member with { HasRefusedToJoin = _refusals.Exists(refusal => refusal.Node == member.Node) });
        return _refusals.Count == 0 ? situation.Mesh : new MeshSnapshot(situation.Mesh.Self.Node, members);
    }
}

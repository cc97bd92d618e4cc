using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>A member's side of a handover: it accepts a seat, and at a graceful stop waits until the leader can do without it. <see cref="Seats"/> is the leader's side.</summary>
internal sealed class Handover
{
    /// <summary>When the caller gives up on <see cref="Leave"/>: a third of the default shutdown time of a host.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Whether a leader may have made this node a voter, without the node knowing it yet.</summary>
    private bool _hasJoined;

    /// <summary>Addresses the notice of a stop to every voter, because each of them can be the next leader.</summary>
    public static IReadOnlyList<(MemberId Node, VoterRequest Request)> Notices(LeaveRequest notice, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => [.. voters.Where(voter => mesh.Find(voter.Node)?.Status <= MemberStatus.Suspect).Select(voter => (voter.Node, notice))];

    /// <summary>Answers a leader that wants to add this node to its voters.</summary>
    public Step AnswerJoin(Situation situation, Origin origin)
    {
        var stored = situation.Mesh.Own.Stored;
        if (origin.IsNone || situation.IsStopping || !situation.CanVote || (!stored.IsNone && stored != origin))
        {
            return new Step.Done(Reply: DeclinedReply.Refused);
        }

        _hasJoined = true;
        return new Step.Done(Reply: new AcceptedReply()) { Effect = new Effect.Join(origin) };
    }

    /// <summary>Tells the voters that this node has drained. Ends when it can stop.</summary>
    public Step Leave(Situation situation)
    {
        if (situation.IsSuperseded)
        {
            return new Step.Done(); // the seat belongs to the other process
        }

        var isInGroup = situation.HasReplica && (_hasJoined || situation.Voters.Contains(situation.Mesh.Own.Self));
        return isInGroup ? Notify(situation, AwaitRelease) : Notify(situation, static (_, _) => new Step.Done());
    }

    private static Step.Ask Notify(Situation situation, Func<Situation, Reply[], Step> then) => new(Notices(situation.Notice, situation.Voters, situation.Mesh), Step.LongPause, then);

    private static Step AwaitRelease(Situation situation, Reply[] replies)
    {
        if (replies.OfType<ReleasedReply>().FirstOrDefault() is { Group: var group })
        {
            // A removed voter gets no more entries, and must know whom to wait for after its next start.
            var isLater = situation.Remembered is { } known && known.Origin == group.Origin && known.Commit < group.Commit;
            return new Step.Done { Effect = isLater ? new Effect.Remember(group) : null };
        }

        // A leader of 0.3.0 moves no seats.
        var isLeaderLegacy = situation.Replica is { Leader.IsDefault: false } replica && situation.Mesh.Find(replica.Leader.Node) is { View.IsLegacy: true };
        return isLeaderLegacy || !VoterPlan.NeedsLeaderToStop(situation.Voters, situation.Mesh)
            ? new Step.Done()
            : new Step.Wait(Step.ShortPause / 2, static later => Notify(later, AwaitRelease));
    }
}

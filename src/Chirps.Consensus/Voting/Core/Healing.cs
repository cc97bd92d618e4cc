using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>The steps in which a node with damaged files rejoins. It keeps them until a leader confirms that the group works without it.</summary>
internal static class Healing
{
    /// <returns>The first step; <see langword="null"/> if the files are intact.</returns>
    public static Step? TryBegin(Situation situation)
    {
        var mesh = situation.Mesh;
        if (!mesh.Self.IsDamaged)
        {
            return null;
        }

        // Published voters can be outdated. A leader answers a notice with the committed ones, after a majority has confirmed it, and so does one of 0.4.0.
        // No process has generation 0, so the notice has no other effect.
        var question = new LeaveRequest(mesh.Self.Node, default, StopPhase.Drained);
        var voters = mesh.Replicas.Where(static member => member.View!.IsVoter);
        return new Step.Ask([.. voters.Select(voter => (voter.Node, question))], Step.RequestTimeout, Decide);
    }

    private static Step.Done Decide(Situation situation, Reply[] replies)
    {
        var self = situation.Mesh.Self;
        var isRemoved = replies.OfType<ReleasedReply>().Any(reply => !situation.Mesh.HasDamagedVoterAbove(reply.Group) && reply.Group.Voters.All(voter => voter.Node != self.Node));
        return new Step.Done(Step.LongPause) { Effect = isRemoved && self.IsDamaged ? new Effect.Retire(RetireReason.Damaged) : null };
    }
}

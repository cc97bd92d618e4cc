using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>The steps in which a group or a replica is replaced: by the node itself, or by an operator if <see cref="RecoveryPlan"/> allows it.</summary>
internal sealed class Recovery(TimeSpan sessionTimeout)
{
    /// <summary>How long a command of an operator waits for leases to expire. If they need longer, it is refused.</summary>
    private static readonly TimeSpan _commandWait = TimeSpan.FromSeconds(3);

    /// <summary>Returns what must happen to the replica before the node decides or publishes anything; <see langword="null"/> if it is in order.</summary>
    public static Effect? Repair(Situation situation) => situation switch
    {
        // Two processes with one disk id could vote twice in a term.
        { IsSuperseded: true } => situation.IsSuspended ? null : new Effect.Suspend(),
        { IsSuspended: true } => new Effect.Resume(),
        { IsRecovering: true } => new Effect.Recover(situation.Mesh.Own.Stored),
        { Replica.HasLostEntries: true } => new Effect.Retire(RetireReason.SetBack),

        // Two groups could grant the same lease twice. The node can then join the one that remains.
        { Mesh.MustRetire: true } => new Effect.Retire(RetireReason.OtherGroup),
        _ => null,
    };

    /// <summary>Founds a group without waiting for nodes that do not answer, after an operator has confirmed that none of them stores one.</summary>
    public Step Found(Situation situation)
    {
        var origin = FoundingPlan.NewOrigin(situation.Mesh, situation.TimeOfDay, situation.Chance);
        return Replace(situation, RecoveryPlan.RefuseFounding(situation.Mesh), new Effect.Found(origin, IsCommanded: true), Found);
    }

    /// <summary>Continues with this node as the only voter, after an operator has confirmed that the others have lost their disks. If one returns, it leaves its old group.</summary>
    public Step Recover(Situation situation)
    {
        // Every replica is asked, because the voters that this node knows may have been replaced.
        var nodes = situation.Mesh.Replicas.Select(static member => member.Node).Union(situation.Voters.Select(static voter => voter.Node)).ToArray();
        return new Step.Ask([.. nodes.Select(static node => (node, new LogEndRequest())), .. nodes.Select(static node => (node, ReadRequest.Probe))], Step.RequestTimeout, Decide);

        Step Decide(Situation later, Reply[] replies)
        {
            var stored = later.Mesh.Own.Stored;
            if (stored != situation.Mesh.Own.Stored || later.Mesh.Own.Self != situation.Mesh.Own.Self)
            {
                return Recover(later); // the replies are about a replica that this node no longer has
            }

            var logs = nodes.Zip(replies, static (node, reply) => (Node: node, End: reply as LogEndReply))
                .Where(static one => one.End is not null)
                .ToDictionary(static one => one.Node, static one => (one.End!.Term, one.End.Index));
            var refusal = RecoveryPlan.RefuseRecovery(later.Mesh, later.Voters, hasLeader: replies.OfType<ValueReply>().Any(), logs);

            // Damaged files do not say reliably which group they belong to.
            var former = stored.IsNone ? later.Mesh.Group?.Origin ?? Origin.Found(later.TimeOfDay, later.Chance) : stored;
            return Replace(later, refusal, new Effect.Recover(former.Recover(later.Chance)), Recover);
        }
    }

    /// <summary>Replaces the group when its leases have expired. After a wait, the command begins again.</summary>
    private Step Replace(Situation situation, string? refusal, Effect effect, Func<Situation, Step> command) => situation.Mesh.TimeUntilLeasesEnd(sessionTimeout) switch
    {
        _ when situation.IsSuperseded => new Step.Done(Refusal: "another process has the name of this node. Stop the one that was started by mistake, once its outbox is empty"),
        _ when refusal is not null => new Step.Done(Refusal: refusal),
        { Ticks: <= 0 } => new Step.Done { Effect = effect },
        var wait when wait <= _commandWait => new Step.Wait(wait, command),
        var wait => new Step.Done(Refusal: $"leases of the former voters may still be held. Run the command again in {Math.Ceiling(wait.TotalSeconds)} s"),
    };
}

using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>Decides whether the commands of an operator are accepted, and which one to advise.</summary>
internal static class RecoveryPlan
{
    /// <summary>How far a recovery raises fences and versions at least. If the clock is behind, this many commands can be missing on the replica.</summary>
    public const long RevisionGap = 2_000_000;

    /// <summary>Explains why a group does not work, and what to do.</summary>
    public static string Explain(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        var problem = $"no majority of the voters ({string.Join(", ", voters.Select(static voter => voter.Node))}) can be reached";
        var missing = string.Join(", ", voters.Where(voter => !mesh.IsRunning(voter)).Select(static voter => voter.Node));
        if (mesh.HasMajority(voters))
        {
            var running = string.Join(", ", voters.Where(mesh.IsRunning).Select(static voter => voter.Node));
            return missing.Length == 0
                ? $"{problem}, although they are running. If this lasts, see their logs"
                : $"{problem}. Waiting for {missing}. The others ({running}) are enough for a majority: if this lasts, see their /readyz and logs";
        }

        if (mesh.IsAlone && !mesh.Replicas.Any())
        {
            return $"{problem}. Waiting for {missing}. {FoundingPlan.JoinFirst}";
        }

        var command = mesh.Replicas.Any() ? $"chirps leases recover on {MeshSnapshot.Names(mesh.Replicas)}" : "chirps leases bootstrap, which starts without the stored values";
        var damaged = mesh.Replicas.Where(static member => member.IsDamaged).ToArray();
        var cause = damaged.Length > 0 ? $" The files of {MeshSnapshot.Names(damaged)} are damaged." : "";
        var isAtRisk = mesh.Replicas.Any() && mesh.Replicas.All(static member => member.IsTemporary);
        var urgency = isAtRisk ? " before the next rollout deletes the last copy" : "";
        return $"{problem}.{cause} Waiting for {missing}. If their disks are lost, run {command}{urgency}";
    }

    /// <summary>Returns why this node must not continue the group as its only voter.</summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="voters">The current voters. A replica obeys a change before it is committed, so the committed ones can be a majority of a group that has stopped.</param>
    /// <param name="hasLeader">Whether a member has just proved that it leads a group.</param>
    /// <param name="logs">The last entry of this node's log, and of each other replica of its group that has reported it.</param>
    /// <returns>The reason; <see langword="null"/> if it may.</returns>
    public static string? RefuseRecovery(MeshSnapshot mesh, IReadOnlyList<VoterId> voters, bool hasLeader, IReadOnlyDictionary<MemberId, (ulong Term, ulong Index)> logs)
    {
        if (hasLeader)
        {
            return "a majority of the voters can be reached, so there is nothing to recover";
        }

        if (!logs.TryGetValue(mesh.Self.Node, out var own) || mesh.MustRetire)
        {
            var others = mesh.Replicas.Where(member => member != mesh.Self).ToArray();
            var advice = others.Length > 0 ? $"Run the command on {MeshSnapshot.Names(others)}" : "Start a node that still has its disk. If all disks are lost, run chirps leases bootstrap";
            return $"{mesh.Self.Node} does not store the leases and values. {advice}";
        }

        if (mesh.Group is { } group && mesh.HasMajority(group.Voters) && mesh.HasMajority(voters))
        {
            return $"a majority of the voters ({group.Names}) is running with their disks, so there is nothing to recover. If one of them does not work, stop it first";
        }

        // A damaged replica that has only its snapshot knows no term.
        var knowsTerms = !logs.Values.Any(static log => log is { Term: 0, Index: > 0 });
        (ulong, ulong) Rank((ulong Term, ulong Index) log) => knowsTerms ? log : (0, log.Index);

        // Voters of 0.3.0 do not report their logs.
        bool IsAhead(Participant member) => logs.TryGetValue(member.Node, out var log) ? Rank(log).CompareTo(Rank(own)) > 0 : member.View!.IsVoter && !mesh.Own.IsVoter;
        bool MayShareGroup(Participant member) => member.View!.Stored == mesh.Own.Stored || member.IsDamaged || mesh.Self.IsDamaged;
        var ahead = mesh.Replicas.Where(member => MayShareGroup(member) && IsAhead(member)).ToArray();
        return ahead.Length == 0 ? null : $"{ahead.MaxBy(member => Rank(logs.GetValueOrDefault(member.Node)))!.Node} stores later changes than {mesh.Self.Node}. Run the command there";
    }

    /// <summary>Returns why this node must not found a group without waiting for the others.</summary>
    /// <returns>The reason; <see langword="null"/> if it may.</returns>
    public static string? RefuseFounding(MeshSnapshot mesh)
    {
        if (mesh.Replicas.Any())
        {
            return $"a group of voters exists, and is stored on {MeshSnapshot.Names(mesh.Replicas)}. If it has lost its majority, run chirps leases recover there";
        }

        var starting = mesh.Members.Where(static member => member is { IsAlive: true, IsStarting: true }).ToArray();
        return starting.Length > 0 ? $"a group of voters may be stored on {MeshSnapshot.Names(starting)}. Wait until the start is complete there" : null;
    }
}

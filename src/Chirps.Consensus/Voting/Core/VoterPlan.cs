using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>A voter to add or to remove.</summary>
internal readonly record struct VoterChange(VoterId Voter, bool Joins);

/// <summary>The decisions of a leader about the voters. Only one voter can change at a time, so it returns one change after the other.</summary>
/// <param name="named">The voters from the configuration; empty to choose them from the members.</param>
/// <param name="replaceAfter">How long a voter can be unavailable before another member replaces it.</param>
internal sealed class VoterPlan(IReadOnlyList<MemberId> named, TimeSpan replaceAfter)
{
    /// <summary>Three voters tolerate the loss of one. Two are worse than one, because the loss of either stops the group.</summary>
    private const int VotersWanted = 3;

    /// <summary>How long a stopping voter keeps its seat at least. If all nodes get their signal within this time, the voters stay as they are.</summary>
    private static readonly TimeSpan _signalSpread = TimeSpan.FromMilliseconds(300);

    /// <summary>Whether a node that has drained gains anything by asking the leader before it stops.</summary>
    public static bool NeedsLeaderToStop(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => mesh.Self.IsAlive && mesh.HasMajority(voters) && mesh.Members.Any(static member => member.MayRunService && member.Stop != StopPhase.Drained);

    /// <summary>Returns the next change.</summary>
    /// <param name="voters">The current voters.</param>
    /// <param name="answering">The voters that answer the leader, and the leader.</param>
    /// <param name="haveCaughtUp">Whether the members of <see cref="Joining"/> have copied the log. Until then, the majority must not depend on them.</param>
    /// <param name="mesh">The mesh as the leader sees it.</param>
    /// <returns>The change; <see langword="null"/> if none is needed or possible now.</returns>
    public VoterChange? Next(IReadOnlyList<VoterId> voters, IReadOnlySet<VoterId> answering, bool haveCaughtUp, MeshSnapshot mesh)
    {
        if (Due(voters, mesh) is not { } next)
        {
            return null;
        }

        // A leader obeys a change before it is committed, and cannot take it back. Without a majority of the new voters, the group would stop,
        // even if the removed voter returned with its disk.
        var present = voters.Count(voter => voter != next.Voter && answering.Contains(voter) && IsPresent(voter, mesh));
        var withNewVoter = haveCaughtUp ? present + 1 : present;
        var hasMajority = next.Joins ? withNewVoter > (voters.Count + 1) / 2 : present > (voters.Count - 1) / 2;
        return hasMajority ? next : null;
    }

    /// <summary>Returns the members that should copy the log for the next change.</summary>
    public IReadOnlyList<VoterId> Joining(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        if (Due(voters, mesh) is not { Joins: true, Voter: var next })
        {
            return [];
        }

        // Two voters stop when either is slow. So a single voter that stays prepares the third one too, which then joins right after the second.
        var isAlone = voters.Count == 1 && Staying(voters, mesh) == 1;
        return isAlone && Wanted([.. voters, next], mesh) is { Joins: true, Voter: var third } ? [next, third] : [next];
    }

    /// <summary>Whether a node that has drained can stop without harm to the others.</summary>
    /// <param name="node">The node.</param>
    /// <param name="voters">The committed voters.</param>
    /// <param name="mesh">The mesh as the leader sees it.</param>
    public bool MayStop(MemberId node, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        if (!voters.Any(voter => voter.Node == node))
        {
            return true;
        }

        if ((named.Count == 0 && Wanted(voters, mesh) is not null) || AwaitsSuccessor(voters, mesh))
        {
            return false;
        }

        // If the group ends with this voter, it first serves the other nodes that are stopping: they release their leases, and silos record their end.
        return Staying(voters, mesh) > voters.Count / 2 || !mesh.Members.Any(static member => member.IsAlive && member.Stop == StopPhase.Draining);
    }

    /// <summary>Whether the group would end with its stopping voters, and the only members that stay cannot take over yet: they are suspect, starting, or were too slow to join.</summary>
    public bool AwaitsSuccessor(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => named.Count == 0
            && Staying(voters, mesh) <= voters.Count / 2
            && Wanted(voters, mesh) is null
            && mesh.Members.Any(member => member is { MayRunService: true, Stop: StopPhase.None, View: null or { Fault: VoterFault.None } }
                && !(member.IsTemporary && AvoidsTemporary(voters, mesh)) && !IsPassedOver(member, mesh));

    /// <summary>Whether a lasting member has the data or can get it, so that the majority need not depend on temporary ones.</summary>
    private static bool AvoidsTemporary(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => DiskRules.AreAnchored(voters, mesh) || mesh.Members.Any(static member => member.IsLasting && IsAvailable(member));

    private static VoterChange? Add(Participant? member) => member is null ? null : new VoterChange(member.View!.Self, Joins: true);

    private static bool IsPresent(VoterId voter, MeshSnapshot mesh) => mesh.Find(voter.Node) is { IsAlive: true, View: { Fault: VoterFault.None } view } && view.Self == voter;

    private static bool IsLeaving(VoterId voter, MeshSnapshot mesh) => IsPresent(voter, mesh) && mesh.Find(voter.Node)!.Stop != StopPhase.None;

    private static int Staying(IReadOnlyList<VoterId> voters, MeshSnapshot mesh) => voters.Count(voter => IsPresent(voter, mesh) && !IsLeaving(voter, mesh));

    private static int StayingIn(string? zone, IReadOnlyList<VoterId> voters, MeshSnapshot mesh) => Staying([.. voters.Where(voter => mesh.Find(voter.Node)?.Zone == zone)], mesh);

    /// <summary>Whether two voters share a zone, and a member is in one without a voter. It then joins, and one of the two leaves.</summary>
    private static bool AddsZone(VoterId joining, IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => mesh.Find(joining.Node)!.Zone is { Length: > 0 } zone
            && Staying(voters, mesh) == voters.Count
            && StayingIn(zone, voters, mesh) == 0
            && voters.DistinctBy(voter => mesh.Find(voter.Node)!.Zone).Count() < voters.Count;

    private static bool IsAvailable(Participant member) => member is { IsAlive: true, View.Fault: VoterFault.None, Stop: StopPhase.None, HasRefusedToJoin: false };

    /// <summary>A member whose application has not started may be a release that fails. It gets a seat only if no other member stays.</summary>
    private static bool IsPassedOver(Participant member, MeshSnapshot mesh)
        => member.IsApplicationStarting && mesh.Members.Any(static other => IsAvailable(other) && !other.IsApplicationStarting);

    /// <summary>Selects the voter that is missed least: absent ones, stopping ones, temporary ones, those that share a zone, and the leader after others of its kind.</summary>
    private static VoterChange RemoveOne(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        var ordered = voters
            .OrderBy(voter => IsPresent(voter, mesh))
            .ThenByDescending(voter => IsLeaving(voter, mesh))
            .ThenByDescending(voter => DiskRules.IsTemporary(voter, mesh) && AvoidsTemporary(voters, mesh))
            .ThenByDescending(voter => StayingIn(mesh.Find(voter.Node)?.Zone, voters, mesh))
            .ThenBy(voter => voter == mesh.Own.Self)
            .ThenByDescending(voter => mesh.Find(voter.Node)?.StoppingFor);
        return new VoterChange(ordered.First(), Joins: false);
    }

    private VoterChange? Due(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
        => voters.Any(voter => IsLeaving(voter, mesh) && mesh.Find(voter.Node)!.StoppingFor < _signalSpread) ? null : Wanted(voters, mesh);

    private VoterChange? Wanted(IReadOnlyList<VoterId> voters, MeshSnapshot mesh)
    {
        // The node is back with another disk, so the voter with the old disk is not expected to return.
        var lost = voters.FirstOrDefault(voter => mesh.Find(voter.Node)?.HasOtherDisk(voter) == true);
        if (!lost.IsDefault && voters.Count > 1)
        {
            return new VoterChange(lost, Joins: false);
        }

        // Nodes of 0.3.0 come last, because they cannot hand the seat on.
        var free = mesh.Members
            .Where(member => IsAvailable(member) && !voters.Any(voter => voter.Node == member.Node) && (named.Count == 0 ? !IsPassedOver(member, mesh) : named.Contains(member.Node)))
            .OrderBy(static member => member.View!.IsLegacy)
            .ThenByDescending(static member => member.IsLasting)
            .ThenBy(member => StayingIn(member.Zone, voters, mesh))
            .ThenBy(static member => member.Zone.Length == 0)
            .ToArray();
        if (named.Count > 0)
        {
            return WantedOfNamed(voters, Add(free.FirstOrDefault()), mesh);
        }

        if (voters.Count > VotersWanted)
        {
            return RemoveOne(voters, mesh);
        }

        if (!AvoidsTemporary(voters, mesh))
        {
            return WantedOfMembers(voters, Add(free.FirstOrDefault()), mesh);
        }

        return voters.Any(voter => DiskRules.IsTemporary(voter, mesh)) ? WantedWithTemporary(voters, free, mesh) : WantedWithoutTemporary(voters, free, mesh);
    }

    /// <summary>A temporary member gets only the third seat. The other two are a majority without it, and with it the group survives the loss of either.</summary>
    private VoterChange? WantedWithoutTemporary(IReadOnlyList<VoterId> voters, Participant[] free, MeshSnapshot mesh)
    {
        var isThirdSeatFree = Staying(voters, mesh) == VotersWanted - 1 && voters.Count(voter => IsExpected(voter, mesh)) == VotersWanted - 1;
        var next = Array.Find(free, static member => !member.IsTemporary) ?? (isThirdSeatFree ? free.FirstOrDefault() : null);
        return WantedOfMembers(voters, Add(next), mesh);
    }

    /// <summary>Replaces temporary voters by lasting members, and removes those that a majority would need.</summary>
    private VoterChange? WantedWithTemporary(IReadOnlyList<VoterId> voters, Participant[] free, MeshSnapshot mesh)
    {
        var kept = voters.Where(voter => !DiskRules.IsTemporary(voter, mesh) && IsExpected(voter, mesh)).ToArray();
        var spare = voters.Except(kept).ToArray();
        if (Array.Find(free, static member => member.IsLasting) is { } lasting)
        {
            return Add(lasting);
        }

        if (kept.Length < VotersWanted - 1)
        {
            return kept.Length > 0 ? RemoveOne(spare, mesh) : null;
        }

        // The third voter leaves before its successor joins, because a majority of four would need one of the two.
        var isThirdDue = IsLeaving(spare[0], mesh) || IsGone(mesh.Find(spare[0].Node));
        return Staying(kept, mesh) switch
        {
            0 => null,
            1 => WantedOfMembers(voters, null, mesh),
            _ => isThirdDue ? RemoveOne(spare, mesh) : null,
        };
    }

    private VoterChange? WantedOfNamed(IReadOnlyList<VoterId> voters, VoterChange? add, MeshSnapshot mesh)
    {
        // A named voter joins before another one leaves for it, which may be needed for the majority until then.
        if (add is not null && voters.Count < Math.Min(named.Count + 1, Configuration.VotersMax))
        {
            return add;
        }

        // Other members may have been chosen before the configuration named the voters.
        var others = voters.Where(voter => !named.Contains(voter.Node)).ToArray();
        var hasAllNamed = voters.Count - others.Length == named.Count;
        return others.Length > 0 && (add is not null || hasAllNamed) ? RemoveOne(others, mesh) : null;
    }

    private VoterChange? WantedOfMembers(IReadOnlyList<VoterId> voters, VoterChange? add, MeshSnapshot mesh)
    {
        var isAnyLeaving = voters.Any(voter => IsLeaving(voter, mesh));
        if (add is null)
        {
            // A voter without a successor keeps its seat while the others are a majority, so that it counts again as soon as it returns.
            var staying = Staying(voters, mesh);
            return isAnyLeaving && staying > 0 && staying <= voters.Count / 2 ? RemoveOne(voters, mesh) : null;
        }

        var wanted = voters.Count > 1 || mesh.Members.Count(member => IsAvailable(member) && !IsPassedOver(member, mesh)) >= VotersWanted ? VotersWanted : 1;
        if (voters.Count < wanted)
        {
            return add;
        }

        var gone = voters.Where(voter => IsGone(mesh.Find(voter.Node))).ToArray();
        if (gone.Length > 0)
        {
            return RemoveOne(gone, mesh);
        }

        return isAnyLeaving || AddsZone(add.Value.Voter, voters, mesh) ? add : null;
    }

    /// <summary>Whether a voter runs or may return soon. A lasting one that has just left is usually restarting.</summary>
    private bool IsExpected(VoterId voter, MeshSnapshot mesh)
    {
        var member = mesh.Find(voter.Node);
        return !IsGone(member) || (member is { IsLasting: true, Status: MemberStatus.Left } && member.StatusFor <= replaceAfter);
    }

    private bool IsGone(Participant? member) => member is null or { Status: MemberStatus.Left } or { View.Fault: VoterFault.Failed } || (!member.IsAlive && member.StatusFor > replaceAfter);
}

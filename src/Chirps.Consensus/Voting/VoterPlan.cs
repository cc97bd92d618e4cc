using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>A member that can become a voter.</summary>
/// <param name="Id">The node and its disk. The life is 0 if the disk is not known.</param>
/// <param name="IsAlive">Whether the member is alive.</param>
/// <param name="GoneFor">How long the member has not been alive.</param>
internal readonly record struct Candidate(VoterId Id, bool IsAlive, TimeSpan GoneFor);

/// <summary>Decides which members should vote. Only one voter can change at a time, so it returns one change after the other.</summary>
/// <param name="named">The voters from the configuration; empty to choose them from the members.</param>
/// <param name="replaceAfter">How long a voter can be unavailable before another member replaces it.</param>
internal sealed class VoterPlan(IReadOnlyList<MemberId> named, TimeSpan replaceAfter)
{
    /// <summary>Three voters tolerate the loss of one. Two are worse than one, because the loss of either stops the group.</summary>
    private const int VotersWanted = 3;

    /// <summary>Returns the next change.</summary>
    /// <param name="voters">The current voters.</param>
    /// <param name="answering">The voters that answer the leader, and the leader.</param>
    /// <param name="members">The members of the mesh.</param>
    /// <returns>The voter to add or remove; <see langword="null"/> if no change is needed or possible.</returns>
    public (VoterId Voter, bool Joins)? Next(IReadOnlyList<VoterId> voters, IReadOnlySet<VoterId> answering, IReadOnlyList<Candidate> members)
    {
        var present = voters.Where(voter => answering.Contains(voter) && members.Any(member => member.IsAlive && member.Id == voter)).ToHashSet();
        if (Wanted(voters, present, members) is not { } next)
        {
            return null;
        }

        // A leader obeys a change before it is committed, and cannot take it back. Without a majority of the new voters, the group would stop,
        // even if the removed voter returned with its disk.
        var (count, presentCount) = next.Joins ? (voters.Count + 1, present.Count + 1) : (voters.Count - 1, present.Count(voter => voter != next.Voter));
        return presentCount > count / 2 ? next : null;
    }

    private (VoterId Voter, bool Joins)? Wanted(IReadOnlyList<VoterId> voters, HashSet<VoterId> present, IReadOnlyList<Candidate> members)
    {
        // The node is back with another disk, so the voter with the old disk is not expected to return.
        var lost = voters.FirstOrDefault(voter => members.Any(member => member.IsAlive && member.Id.Life != 0 && member.Id.Node == voter.Node && member.Id != voter));
        if (!lost.IsDefault && voters.Count > 1)
        {
            return (lost, false);
        }

        var free = members.Where(member => member.IsAlive && member.Id.Life != 0 && !voters.Any(voter => voter.Node == member.Id.Node) && (named.Count == 0 || named.Contains(member.Id.Node)))
            .Select(static member => member.Id).OrderBy(static id => id.Node).ToArray();
        // A named voter joins before another one leaves for it, which may be needed for the majority until then.
        var wanted = named.Count > 0 ? Math.Min(named.Count + 1, Configuration.VotersMax) : voters.Count > 1 || members.Count(static member => member.IsAlive && member.Id.Life != 0) >= VotersWanted ? VotersWanted : 1;
        if (free.Length > 0 && voters.Count < wanted)
        {
            return (free[0], true);
        }

        // Other members may have been chosen before the configuration named the voters. Those that are away leave first.
        var surplus = named.Count > 0 && (free.Length > 0 || voters.Count(voter => named.Contains(voter.Node)) == named.Count) ? voters.Where(voter => !named.Contains(voter.Node)).OrderBy(present.Contains).FirstOrDefault()
            : named.Count == 0 && free.Length > 0 ? voters.FirstOrDefault(voter => IsGone(voter, members))
            : default;
        return surplus.IsDefault ? null : (surplus, false);
    }

    private bool IsGone(VoterId voter, IReadOnlyList<Candidate> members)
        => members.FirstOrDefault(member => member.Id.Node == voter.Node) is var member && (member.Id.IsDefault || (!member.IsAlive && member.GoneFor > replaceAfter));
}

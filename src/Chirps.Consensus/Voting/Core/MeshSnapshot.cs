using Chirps.Consensus.Raft;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>The members of the mesh as one node sees them, and what follows from their views about the group of voters. Immutable.</summary>
internal sealed class MeshSnapshot
{
    private readonly Dictionary<MemberId, Participant> _byNode;

    /// <param name="self">This node. It must have a view.</param>
    /// <param name="members">All members, including this node.</param>
    public MeshSnapshot(MemberId self, IEnumerable<Participant> members)
    {
        Members = [.. members.OrderBy(static member => member.Node)];
        _byNode = Members.ToDictionary(static member => member.Node);
        Self = _byNode[self];
        Group = FindGroup();
    }

    public Participant Self { get; }

    /// <summary>The view of this node.</summary>
    public VoterView Own => Self.View!;

    /// <summary>All members, ordered by name.</summary>
    public IReadOnlyList<Participant> Members { get; }

    /// <summary>Whether this node knows of no other member, so that it cannot tell whether a group works elsewhere.</summary>
    public bool IsAlone => Members.Count == 1;

    /// <summary>The latest record of the group that this node has to use; <see langword="null"/> if no member knows of a group.</summary>
    public GroupRecord? Group { get; }

    /// <summary>The alive members that store a replica of any group, even a damaged one.</summary>
    public IEnumerable<Participant> Replicas => Members.Where(static member => member.IsAlive && (member.IsDamaged || member.View is { Stored.IsNone: false }));

    /// <summary>Whether this node has to move its replica aside, because the mesh uses another group.</summary>
    public bool MustRetire
    {
        get
        {
            if (Own.Stored.IsNone || Group is not { } group || group.Origin == Own.Stored)
            {
                return false;
            }

            // A higher group that is only remembered does not count: the node that has it may have been switched off for months.
            var voters = VotersOf(group).ToArray();
            return group.Origin.CompareTo(Own.Stored) > 0 ? voters.Length > 0 : Array.Exists(voters, static voter => voter.IsAlive);
        }
    }

    /// <summary>Joins the names of members for a message.</summary>
    public static string Names(IEnumerable<Participant> members) => string.Join(", ", members.Select(static member => member.Node));

    public Participant? Find(MemberId node) => _byNode.GetValueOrDefault(node);

    /// <summary>Returns the current voters: those in the log of this node while it votes, otherwise those of <see cref="Group"/>.</summary>
    /// <param name="logged">The voters in the log; empty without a replica.</param>
    /// <param name="commit">The commit index of that log.</param>
    public IReadOnlyList<VoterId> CurrentVoters(IReadOnlyList<VoterId> logged, ulong? commit) => Group switch
    {
        null => logged,

        // The log of a voter that was removed still lists it.
        _ when Group.Origin == Own.Stored && Group.Commit > commit && !Group.Voters.Contains(Own.Self) => Group.Voters,
        _ => logged.Contains(Own.Self) ? logged : Group.Voters,
    };

    /// <summary>Whether a voter may be running with its disk.</summary>
    public bool IsRunning(VoterId voter) => Find(voter.Node) is { Status: MemberStatus.Alive or MemberStatus.Suspect } member && !member.HasOtherDisk(voter);

    /// <summary>Whether a majority of the voters may be running with their disks.</summary>
    public bool HasMajority(IReadOnlyList<VoterId> voters) => voters.Count(IsRunning) > voters.Count / 2;

    /// <summary>Whether a group cannot return: each of its voters runs with another disk, and no alive member has a replica.</summary>
    public bool IsLost(GroupRecord group) => group.Voters.All(voter => Find(voter.Node)?.HasOtherDisk(voter) == true) && !Replicas.Any();

    /// <summary>Returns how long holders may still rely on a group that has lost its majority. It may have worked until this node started, or until the status of a voter changed.</summary>
    /// <param name="sessionTimeout">How long a holder relies on a renewal, with the margin for its clock.</param>
    public TimeSpan TimeUntilLeasesEnd(TimeSpan sessionTimeout)
        => sessionTimeout - (Group?.Voters ?? []).Select(voter => Find(voter.Node) ?? Self).Append(Self).Min(static member => member.StatusFor);

    /// <summary>Whether this node is a damaged voter of a group that would replace another one. That one has no copy of its data.</summary>
    public bool HasDamagedVoterAbove(GroupRecord other)
        => Self.IsDamaged && Own.Group is { } own && own.Origin.CompareTo(other.Origin) > 0 && own.Voters.Any(voter => voter.Node == Self.Node);

    /// <summary>Returns the record that this node has to store. It changes only with the group or its voters, not with each commit.</summary>
    /// <param name="stored">The record that it has stored.</param>
    public GroupRecord? ToRemember(GroupRecord? stored)
    {
        if (Group is not { } group || HasDamagedVoterAbove(group))
        {
            return stored;
        }

        if (stored?.Origin == group.Origin)
        {
            var isOutdated = Records().Any(record => record.Origin == stored.Origin && record.Commit > stored.Commit && !record.Voters.SequenceEqual(stored.Voters));
            return isOutdated ? group : stored;
        }

        // What another member only remembers is not copied, so it ends with that member.
        return group.Origin == Own.Stored || VotersOf(group).Any(static voter => voter.IsAlive) ? group : stored;
    }

    private IEnumerable<Participant> VotersOf(GroupRecord group) => Members.Where(member => member.View is { IsVoter: true } view && view.Stored == group.Origin);

    private IEnumerable<GroupRecord> Records()
        => Members.Where(static member => member.IsAlive || member.View is { IsVoter: true }).Select(static member => member.View?.Group).OfType<GroupRecord>();

    private GroupRecord? FindGroup()
    {
        var records = Records();
        var voters = Members.Where(static member => member.View is { IsVoter: true }).ToArray();
        if (Array.Exists(voters, static voter => voter.IsAlive))
        {
            // While a voter runs, groups that are only remembered do not count.
            var origin = voters.Max(static voter => voter.View!.Stored);
            records = records.Where(record => record.Origin == origin);
        }

        return records.MaxBy(static record => (record.Origin, record.Commit));
    }
}

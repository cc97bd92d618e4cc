using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Consensus;

/// <summary>Describes a mesh in one line, for tables of decisions. The first member is the one that decides.</summary>
/// <remarks>
/// <c>a#1</c> is node a with disk 1; <c>a</c> has no consensus service. After commas follow its state
/// (<c>dead=SECONDS</c>, <c>suspect</c>, <c>left</c>, <c>new</c>, <c>starting</c>, <c>legacy</c>, <c>refused</c>,
/// <c>lasting</c>, <c>temp</c>, <c>unstarted</c>, <c>failed</c>, <c>damaged</c>, <c>awaits=FOUNDER</c>,
/// <c>zone=NAME</c>, <c>signaled</c>, <c>draining</c>, <c>drained</c>), and its group: <c>stores=GROUP</c> with a replica, <c>knows=GROUP</c> without.
/// <c>7@5:a#1+b#2</c> is the group of rank 7 with its voters at commit 5.
/// </remarks>
internal static class MeshNotation
{
    public static MeshSnapshot Parse(string members)
    {
        var all = members.Split(' ').Select(Member).ToArray();
        return new MeshSnapshot(all[0].Node, all);
    }

    public static VoterId[] Voters(string voters) => [.. voters.Split(' ', '+').Select(VoterId.Parse)];

    public static string Short(VoterId voter) => $"{voter.Node}#{voter.Life:x}";

    public static GroupRecord Group(string text)
    {
        var parts = text.Split('@', ':');
        return new GroupRecord(new Origin(ulong.Parse(parts[0], null), 1), ulong.Parse(parts[1], null), Voters(parts[2]));
    }

    private static Participant Member(string text)
    {
        var words = text.Split(',');
        var id = VoterId.Parse(words[0]);
        var member = new Participant(id.Node, MemberStatus.Alive, TimeSpan.FromHours(1), id.Life == 0 ? null : new VoterView(id));
        return words.Skip(1).Aggregate(member, (known, word) => word.Split('=') switch
        {
            ["dead", var seconds] => known with { Status = MemberStatus.Dead, StatusFor = TimeSpan.FromSeconds(int.Parse(seconds, null)) },
            ["suspect"] => known with { Status = MemberStatus.Suspect, StatusFor = TimeSpan.Zero },
            ["left"] => known with { Status = MemberStatus.Left, StatusFor = TimeSpan.Zero },
            ["new"] => known with { StatusFor = TimeSpan.FromSeconds(1) },
            ["starting"] => known with { IsStarting = true },
            ["legacy"] => known with { View = known.View! with { Protocol = 1 } },
            ["zone", var zone] => known with { Zone = zone },
            ["lasting"] => known with { IsLasting = true },
            ["temp"] => known with { IsTemporary = true },
            ["unstarted"] => known with { IsApplicationStarting = true },
            ["failed"] => known with { View = known.View! with { Fault = VoterFault.Failed } },
            ["damaged"] => known with { View = VoterView.OfDamaged(id.Node, known.View!.Group) },
            ["awaits", var founder] => known with { View = known.View! with { Founder = MemberId.Parse(founder) } },
            ["refused"] => known with { HasRefusedToJoin = true },
            ["signaled"] => known with { Stop = StopPhase.Draining },
            ["draining"] => known with { Stop = StopPhase.Draining, StoppingFor = TimeSpan.FromSeconds(1) },
            ["drained"] => known with { Stop = StopPhase.Drained, StoppingFor = TimeSpan.FromSeconds(1) },
            ["stores", var group] => known with { View = VoterView.Of(id, Group(group).Origin, Group(group)) },
            ["knows", var group] => known with { View = VoterView.Of(id, default, Group(group)) },
            ["silent"] => known, // does not answer the leader, which the mesh does not know
            _ => throw new ArgumentException($"'{word}' is unknown.", nameof(text)),
        });
    }
}

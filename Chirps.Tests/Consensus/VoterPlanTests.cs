using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Consensus;

/// <summary>The changes that leader a makes. Members are written in <see cref="MeshNotation"/>.</summary>
public sealed class VoterPlanTests
{
    private static readonly VoterPlan _free = new([], TimeSpan.FromSeconds(30));
    private static readonly VoterPlan _named = new([MemberId.Parse("a"), MemberId.Parse("b"), MemberId.Parse("c")], TimeSpan.FromSeconds(30));

    [Theory]
    [InlineData("a#1", "a#1", null)]
    [InlineData("a#1", "a#1 b#2", null)] // two voters would be worse than one: the loss of either stops the group
    [InlineData("a#1", "a#1 b#2 c#3", "+b#2")]
    [InlineData("a#1 b#2", "a#1 b#2 c#3", "+c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3 d#4", null)]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#9", "-c#3")] // c is back with another disk
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,dead=10 d#4", null)] // c has been away for only 10 seconds
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,dead=40 d#4", "-c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,dead=40", null)] // no member can replace c
    [InlineData("a#1 b#2", "a#1 b#2 d", null)] // d does not run the service
    [InlineData("a#1 b#2 c#3", "a#1 b#9 c#3,dead=10", null)] // a and c would have no majority, even if b returned with its old disk
    [InlineData("a#1 b#2 c#3", "a#1 b#9 c#3,silent", null)]
    [InlineData("a#1 b#2 c#3", "a#1 b#9 c#8", null)]
    [InlineData("a#1 b#2 c#3", "a#1 b#2,dead=10 c#3,dead=40 d#4", null)]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,left d#4", "-c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,left", null)]
    [InlineData("a#1 b#2", "a#1 b#2 c#3,refused d#4", "+d#4")]
    [InlineData("a#1 b#2 c#3 d#4", "a#1 b#2 c#3 d#4", "-b#2")]
    [InlineData("a#1 b#2", "a#1 b#9", "-b#2")] // a is a majority of itself
    public void Without_configured_voters_the_group_grows_to_three_and_replaces_lost_ones(string voters, string members, string? next) => Assert.Equal(next, Next(_free, voters, members));

    [Theory]
    [InlineData("a#1", "a#1 b#2 c#3 d#4", "+b#2")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,dead=999 d#4", null)]
    [InlineData("a#1 b#2 c#3", "a#1 b#2,drained c#3,left d#4", null)]
    [InlineData("a#1 b#2 d#4", "a#1 b#2,dead=10 c#3 d#4", "+c#3")] // a and b would have no majority without d
    [InlineData("a#1 b#2 c#3 d#4", "a#1 b#2,dead=10 c#3 d#4", "-d#4")]
    [InlineData("a#1 b#2 c#3 d#4", "a#1 b#2,dead=10 c#3,dead=10 d#4", null)]
    [InlineData("a#1 b#2 c#3 d#4 e#5", "a#1 b#2 c#3,dead=10 d#4 e#5,dead=10", "-e#5")] // d is needed until e has left
    [InlineData("a#1 b#2 c#3", "a#1,temp b#2,temp c#3,temp d#4,lasting", null)]
    public void Configured_voters_are_not_replaced_by_other_members(string voters, string members, string? next)
        => Assert.Equal(next, Next(_named, voters, members));

    [Theory]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,draining d#4", "+d#4 -c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,signaled d#4", "")] // the signals for the other nodes may follow
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,drained", "")] // a and b are a majority
    [InlineData("a#1 b#2 c#3", "a#1 b#2,drained c#3,left", "-c#3 -b#2")]
    [InlineData("a#1 b#2 c#3", "a#1,drained b#2 c#3,dead=5", "-c#3 -a#1")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2,drained c#3,dead=5 d#4", "+d#4 -c#3")]
    [InlineData("a#1 b#2 c#3", "a#1,drained b#2,drained c#3", "-b#2 -a#1")] // the leader removes itself last
    [InlineData("a#1 b#2 c#3", "a#1,drained b#2,drained c#3,drained d#4,draining e#5", "+e#5 -b#2 -c#3 -a#1")]
    [InlineData("a#1 b#2 c#3", "a#1,drained b#2,drained c#3,drained d#4 e#5 f#6", "+d#4 -b#2 +e#5 -c#3 +f#6 -a#1")]
    [InlineData("a#1 b#2 c#3", "a#1,drained b#2,drained c#3,draining d#4,draining", "")] // all nodes stop
    [InlineData("a#1", "a#1,drained b#2", "+b#2 -a#1")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,drained d#4,legacy e#5", "+e#5 -c#3")]
    [InlineData("a#1", "a#1,drained b", "")]
    public void Stopping_voters_hand_over_to_nodes_that_stay(string voters, string members, string changes) => AssertChanges(voters, members, changes);

    [Theory]
    [InlineData("a#1", "a#1,lasting b#2,temp c#3,temp", "")]
    [InlineData("a#1", "a#1,lasting,drained b#2,temp c#3,temp", "")]
    [InlineData("a#1", "a#1,temp b#2,temp c#3,temp", "+b#2 +c#3")]
    [InlineData("a#1", "a#1,temp b#2,lasting", "+b#2 -a#1")]
    [InlineData("a#1", "a#1,lasting b#2,temp c#3,lasting", "+c#3 +b#2")]
    [InlineData("a#1 b#2 c#3", "a#1,temp b#2,temp c#3,temp d#4,lasting", "+d#4 -b#2 -c#3 -a#1")]
    [InlineData("a#1 b#2 c#3", "a#1,lasting b#2,lasting c#3,temp d#4,lasting", "+d#4 -c#3")]
    [InlineData("a#1 b#2 c#3", "a#1,lasting b#2,lasting c#3,temp,drained d#4,temp", "-c#3 +d#4")]
    [InlineData("a#1 b#2 c#3", "a#1,lasting,drained b#2,lasting,left c#3,temp d#4,temp", "")]
    [InlineData("a#1 b#2 c#3", "a#1,lasting b#2,lasting,dead=40 c#3,temp d#4,temp", "-b#2 -c#3")]
    [InlineData("a#1 b#2 c#3", "a#1,lasting b#2,lasting c#3,lasting,left d#4,temp", "")] // c is restarting
    [InlineData("a#1 b#2 c#3", "a#1,lasting b#2,lasting c#3,lasting,dead=40 d#4,temp", "-c#3 +d#4")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3 d#4,lasting", "")] // nothing moves from an unknown disk
    [InlineData("a#1 b#2 c#3", "a#1,temp b#2,temp c#3,temp d#4", "")] // or to one
    public void No_temporary_member_is_needed_for_a_majority_while_a_lasting_one_can_vote(string voters, string members, string changes) => AssertChanges(voters, members, changes);

    [Theory]
    [InlineData("a#1", "a#1,temp b#2,temp c#3,temp,unstarted", "")] // c would be needed for the majority once a stops
    [InlineData("a#1", "a#1,temp,drained b#2,temp,unstarted c#3,temp", "+c#3 -a#1")]
    [InlineData("a#1", "a#1,temp,drained b#2,temp,unstarted", "+b#2 -a#1")] // b may be a silo that needs the voters to start
    [InlineData("a#1 b#2 c#3", "a#1,temp b#2,temp c#3,temp,drained d#4,temp,unstarted", "")]
    [InlineData("a#1", "a#1,lasting,drained b#2 c#3,lasting", "+c#3 +b#2")]
    [InlineData("a#1", "a#1,drained b#2,temp", "+b#2 -a#1")] // a is new, and hands its seat back
    public void Seats_go_to_qualified_members_and_then_to_those_whose_application_has_started(string voters, string members, string changes) => AssertChanges(voters, members, changes);

    [Theory]
    [InlineData("a#1 b#2 c#3,failed d#4", "-c#3 +d#4")]
    [InlineData("a#1 b#2 c#3,failed", "")] // it counts again as soon as it has restarted
    [InlineData("a#1 b#2 c#3,damaged", "-c#3")]
    [InlineData("a#1 b#2,dead=5 c#3,damaged", "")]
    public void A_voter_with_a_bad_disk_loses_its_seat(string members, string changes) => AssertChanges("a#1 b#2 c#3", members, changes);

    [Theory]
    [InlineData(false, "a#1 b#2 d#4", "a#1 b#2 c#3,drained d#4", true)]
    [InlineData(false, "a#1 b#2 c#3", "a#1 b#2 c#3,drained d#4", false)] // d gets the seat first
    [InlineData(false, "a#1 b#2 c#3", "a#1 b#2 c#3,drained", true)]
    [InlineData(false, "a#1 b#2 c#3", "a#1 b#2,left c#3,drained", false)]
    [InlineData(false, "a#1 b#2 c#3", "a#1,drained b#2,drained c#3,drained d#4,draining", false)] // d still needs the voters
    [InlineData(false, "a#1 b#2 c#3", "a#1,drained b#2,drained c#3,drained d#4,drained", true)]
    [InlineData(false, "c#3", "c#3,drained d#4,refused", false)] // d is slow, and the only successor
    [InlineData(false, "c#3", "c#3,drained d#4,suspect", false)]
    [InlineData(false, "c#3", "c#3,drained d,starting", false)]
    [InlineData(false, "c#3 d#4", "c#3,drained d#4,suspect", false)]
    [InlineData(false, "c#3", "c#3,drained d#4,dead=1 e", true)]
    [InlineData(false, "a#1 b#2 c#3", "a#1 b#2 c#3,drained d#4,refused", true)] // a and b are a majority
    [InlineData(true, "c#3", "c#3,drained d#4,suspect", true)]
    [InlineData(true, "a#1 b#2 c#3", "a#1 b#2,left c#3,drained d#4", true)]
    [InlineData(true, "a#1 b#2 c#3", "a#1,draining b#2,left c#3,drained", false)]
    [InlineData(false, "c#3", "c#3,lasting,drained d#4,temp", true)]
    public void The_leader_releases_voter_c_when_the_others_can_do_without_it(bool isNamed, string voters, string members, bool mayStop)
        => Assert.Equal(mayStop, (isNamed ? _named : _free).MayStop(MemberId.Parse("c"), MeshNotation.Voters(voters), MeshNotation.Parse(members)));

    [Theory]
    [InlineData("a#1,drained b#2 c#3", true)]
    [InlineData("a#1,drained b#2,suspect c#3,left", true)]
    [InlineData("a#1,drained b#2,drained c#3,drained d,starting", true)]
    [InlineData("a#1,drained b#2,dead=5 c#3,left d#4", false)]
    [InlineData("a#1,drained b#2,drained c#3,drained d", false)]
    public void A_stopping_voter_does_not_wait_for_a_leader_that_cannot_help(string members, bool waits)
        => Assert.Equal(waits, VoterPlan.NeedsLeaderToStop(MeshNotation.Voters("a#1 b#2 c#3"), MeshNotation.Parse(members)));

    [Theory]
    [InlineData("a#1", "a#1,zone=x b#2,zone=x c#3,zone=y", "+c#3")]
    [InlineData("a#1 b#2 c#3", "a#1,zone=x b#2,zone=y c#3,zone=y d#4,zone=x e#5,zone=z", "+e#5")]
    [InlineData("a#1 b#2 c#3 e#5", "a#1,zone=x b#2,zone=y c#3,zone=x e#5,zone=z", "-c#3")]
    [InlineData("a#1 b#2 c#3", "a#1,zone=x b#2,zone=y c#3,zone=z d#4,zone=w", null)]
    [InlineData("a#1 b#2 c#3", "a#1,zone=x b#2,zone=y c#3,zone=y d#4,zone=x e#5", null)]
    [InlineData("a#1 b#2 c#3", "a#1,zone=x b#2,zone=x c#3,zone=y,dead=10 d#4,zone=z", null)] // not while a voter is missing
    [InlineData("a#1 b#2 c#3", "a#1,zone=x b#2,zone=y c#3,zone=z,drained d#4,zone=x e#5,zone=z", "+e#5")]
    public void Voters_are_spread_over_the_zones(string voters, string members, string? next) => Assert.Equal(next, Next(_free, voters, members));

    [Theory]
    [InlineData("a#1", "a#1 b#2", "")]
    [InlineData("a#1", "a#1 b#2 c#3 d#4", "b#2 c#3")]
    [InlineData("a#1", "a#1 b#2,refused c#3 d#4", "c#3 d#4")]
    [InlineData("a#1", "a#1,drained b#2 c#3", "b#2")] // a stopping voter waits for its successor only
    [InlineData("a#1 b#2", "a#1 b#2 c#3 d#4", "c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,left d#4", "")] // c is removed first
    public void A_single_voter_prepares_two_members_and_a_larger_group_one(string voters, string members, string joining)
        => Assert.Equal(joining, string.Join(' ', _free.Joining(MeshNotation.Voters(voters), MeshNotation.Parse(members)).Select(MeshNotation.Short)));

    [Theory]
    [InlineData("a#1", "a#1 b#2 c#3", null)]
    [InlineData("a#1", "a#1,drained b#2", null)]
    [InlineData("a#1 b#2", "a#1 b#2 c#3", "+c#3")]
    [InlineData("a#1 b#2 c#3", "a#1 b#2 c#3,drained d#4", "+d#4")] // so a stop does not wait for the copy
    [InlineData("a#1 b#2 c#3", "a#1 b#2,dead=10 c#3,drained d#4", null)]
    public void A_member_that_is_still_copying_joins_only_if_the_others_are_a_majority_without_it(string voters, string members, string? next)
        => Assert.Equal(next, Next(_free, voters, members, haveCaughtUp: false));

    private static void AssertChanges(string voters, string members, string changes)
    {
        var made = new List<string>();
        for (var current = voters.Split(' '); made.Count < 10 && Next(_free, string.Join(' ', current), members) is { } next;)
        {
            made.Add(next);
            current = next[0] == '+' ? [.. current, next[1..]] : [.. current.Except([next[1..]])];
        }

        Assert.Equal(changes, string.Join(' ', made));
    }

    private static string? Next(VoterPlan plan, string voters, string members, bool haveCaughtUp = true)
    {
        var mesh = MeshNotation.Parse(members);
        var answering = mesh.Members.Where(member => member.IsAlive && !members.Contains($"{MeshNotation.Short(member.View?.Self ?? member.Node)},silent", StringComparison.Ordinal));
        var next = plan.Next(MeshNotation.Voters(voters), answering.Select(static member => member.View?.Self ?? member.Node).ToHashSet(), haveCaughtUp, mesh);
        if (next is not { } change)
        {
            return null;
        }

        return $"{(change.Joins ? '+' : '-')}{MeshNotation.Short(change.Voter)}";
    }
}

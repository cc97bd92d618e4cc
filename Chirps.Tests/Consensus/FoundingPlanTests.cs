using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Consensus;

/// <summary>When a group is founded, with the seeds or named voters a, b and c. Members are written in <see cref="MeshNotation"/>.</summary>
public sealed class FoundingPlanTests
{
    private const string Lost = "7@5:a#1+b#2+c#3";

    [Theory]
    [InlineData("a#1", "waiting for b, c: a group of voters is founded when 2 of the 3 seeds")]
    [InlineData("a#1 d#4 e#5", "waiting for b, c:")]
    [InlineData("a#1 b#2,dead=5", "waiting for b, c:")]
    [InlineData("a#1 b#2", "founds")]
    [InlineData("b#2 a#1 c#3", "waiting for a to found")]
    [InlineData("b#2 c#3", "founds")] // the first seed is down
    [InlineData("b#2 a", "founds")] // it has no service
    [InlineData("b#2 a,new", "waiting for a, c:")] // its key-values may not have arrived yet
    [InlineData("b#2 a,starting", "waiting for a, c:")]
    [InlineData("d#4 a b e#5", "founds")] // no seed has the service
    [InlineData("e#5 a b d#4", "waiting for d to found")]
    [InlineData("b#2 a#1,legacy", "waiting for a to found")]
    [InlineData("c#3 b#2,legacy", "founds")] // b would found only as the first seed
    [InlineData($"a#9 b#8 d#4,knows={Lost}", "has a group")] // c may still have its disk
    [InlineData($"a#9 b#8 c#3,dead=5,stores={Lost}", "has a group")]
    [InlineData($"a#9 b#8 c#7 d#4,knows={Lost}", "founds")]
    [InlineData($"a#9 b#8 c#7 d#4,stores={Lost}", "has a group")] // a former voter can recover it
    [InlineData("b#2,knows=7@0:b#2 a#1", "founds")] // its claim has begun
    [InlineData("b#2 a#1,damaged c#3", "has a group")]
    [InlineData("a#1,temp b#2,temp d#4,lasting", "waiting for d to found")]
    [InlineData("d#4,lasting a#1,temp b#2,temp", "founds")]
    [InlineData("a#1 b#2 d#4,lasting", "founds")] // the disk of a is unknown
    [InlineData("a0#7 b#2,awaits=c c#3,awaits=a0", "founds")]
    [InlineData("a0#7 b#2,awaits=c c#3,awaits=b", "waiting for b to found")]
    [InlineData("c#3 b#2,awaits=c", "waiting for b to found")]
    public void Without_named_voters_a_majority_of_the_seeds_must_know_of_no_group(string members, string expected)
        => Assert.StartsWith(expected, Decide(members, isNamed: false), StringComparison.Ordinal);

    [Theory]
    [InlineData("d#4", "waiting for a, b, c: a group of voters is founded when all named voters have answered that they know of none. This node reaches no other member")]
    [InlineData("a#1 b#2", "waiting for c: a group of voters is founded when all named voters have answered that they know of none. If there is no group, run chirps leases bootstrap")]
    [InlineData("a#1 b#2 c#3", "founds")]
    [InlineData("b#2 a c#3", "founds")]
    [InlineData("d#4 a b c", "no group of voters exists, and none of the named voters can found it")]
    public void All_named_voters_must_know_of_no_group(string members, string expected) => Assert.StartsWith(expected, Decide(members, isNamed: true), StringComparison.Ordinal);

    [Theory]
    [InlineData("+b", null)]
    [InlineData("+d", "waiting for b, c")]
    [InlineData("+b +c -d", "waiting for the group of voters that is known to d")]
    public void The_founder_needs_the_answers_to_its_claim(string answers, string? expected)
    {
        var accepted = answers.Split(' ').ToDictionary(static answer => MemberId.Parse(answer[1..]), static answer => answer[0] == '+');

        var waiting = FoundingPlan.WaitAfterClaim(MeshNotation.Parse("a#1 b#2 c#3 d#4"), Electors(isNamed: false), accepted);

        Assert.Equal(expected, waiting?.Split(':', '.')[0]);
    }

    [Theory]
    [InlineData("b#2 a#1", true)]
    [InlineData("b#2,knows=8@0:a#1 a#1", true)] // a repeated request
    [InlineData("b#2 c#3,stores=7@5:c#3", false)]
    [InlineData("b#2,knows=7@5:c#3", false)]
    [InlineData("b#2,knows=7@5:c#3 c#9", true)]
    [InlineData("b#2,knows=9@5:c#3 c#9", false)] // the founder must learn of the lost group, to rank above it
    [InlineData("b#2,knows=7@0:c#3 c#3,knows=7@0:c#3", false)]
    [InlineData("b#2,knows=7@0:c#3 c#3,knows=8@0:a#1", true)] // c has withdrawn its claim
    [InlineData("b#2,knows=7@0:b#2", true)]
    [InlineData("b#2,knows=9@0:b#2", false)]
    public void A_member_accepts_a_claim_only_if_no_other_group_can_exist(string members, bool accepts)
        => Assert.Equal(accepts, FoundingPlan.Accepts(MeshNotation.Group("8@0:a#1"), MeshNotation.Parse(members)));

    [Theory]
    [InlineData("a#1 b#2 c#3", "waiting for s")]
    [InlineData("a#1 b#2 c#3 s,starting", "waiting for s")]
    [InlineData("a#1 b#2 c#3 s#4", null)]
    [InlineData("a#1 b#2 c#3 s", null)]
    public void No_group_is_founded_before_the_signer_has_answered(string members, string? expected)
    {
        var electorate = Electors(isNamed: false) with { Signer = new Elector("s", MemberId.Parse("s")) };

        Assert.Equal(expected, FoundingPlan.WaitBeforeClaim(MeshNotation.Parse(members), electorate)?.Split(',')[0]);
    }

    private static Electorate Electors(bool isNamed) => Electorate.OfNamed("a b c".Split(' ').Select(MemberId.Parse)) with { IsNamed = isNamed };

    private static string Decide(string members, bool isNamed)
    {
        var mesh = MeshNotation.Parse(members);
        return FoundingPlan.HasNoGroup(mesh) ? FoundingPlan.WaitBeforeClaim(mesh, Electors(isNamed)) ?? "founds" : "has a group";
    }
}

using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Consensus;

/// <summary>Which commands of an operator are accepted and advised. Members are written in <see cref="MeshNotation"/>.</summary>
public sealed class RecoveryPlanTests
{
    private const string Three = "stores=7@5:a#1+b#2+c#3";

    [Theory]
    [InlineData(90, null)]
    [InlineData(10, "b stores later changes than a. Run the command there")]
    public void A_damaged_voter_recovers_from_its_snapshot_unless_a_former_voter_has_more(ulong snapshot, string? refusal)
    {
        var logs = new Dictionary<MemberId, (ulong, ulong)> { [MemberId.Parse("a")] = (0, snapshot), [MemberId.Parse("b")] = (3, 50) };

        Assert.Equal(refusal, RecoveryPlan.RefuseRecovery(MeshNotation.Parse("a#1,damaged b#2,stores=7@5:a#1"), MeshNotation.Voters("a#1"), hasLeader: false, logs));
    }

    [Theory]
    [InlineData($"a#1,{Three} b#9 c#8", false, "a=5", null)]
    [InlineData("a#1,stores=7@9:c#3", false, "a=5", null)] // a former voter, after the last one was lost
    [InlineData($"a#1,{Three}", true, "a=5", "a majority of the voters can be reached")]
    [InlineData($"a#1,{Three} d#4,stores=7@9:d#4", false, "a=5 d=9", "a majority of the voters (d) is running")]
    [InlineData($"a#1,{Three} b#2,{Three}", false, "a=5 b=5", "a majority of the voters (a, b, c) is running")]
    [InlineData("a#1,stores=7@9:c#3 b#2,stores=7@9:c#3", false, "a=5 b=8", "b stores later changes than a")]
    [InlineData("b#2,stores=7@9:c#3 a#1,stores=7@9:c#3", false, "a=5 b=8", null)]
    [InlineData($"d#4,{Three} a#1,{Three},legacy", false, "d=3", "a stores later changes than d")]
    [InlineData($"d#4 a#1,{Three}", false, "a=5", "d does not store the leases and values. Run the command on a")]
    [InlineData($"a#1,{Three} b#2,dead=5,stores=8@9:b#2", false, "a=5", "a does not store")] // b has recovered the group already
    public void Recovery_is_accepted_only_on_the_best_replica_of_a_group_that_cannot_work(string members, bool hasLeader, string logs, string? refusal)
    {
        var mesh = MeshNotation.Parse(members);
        var ends = logs.Split(' ').ToDictionary(static log => MemberId.Parse(log[..1]), static log => (1UL, ulong.Parse(log[2..], null)));

        var reason = RecoveryPlan.RefuseRecovery(mesh, mesh.CurrentVoters([], null), hasLeader, ends);

        Assert.Equal(refusal, reason?[..(refusal ?? reason).Length]);
    }

    [Theory]
    [InlineData("d#4", true)]
    [InlineData($"d#4 a#1,dead=5,{Three}", true)]
    [InlineData($"d#4 a#1,{Three}", false)]
    [InlineData("d#4 a,starting", false)]
    public void An_operator_can_found_a_group_only_if_no_running_node_stores_one(string members, bool isAccepted)
        => Assert.Equal(isAccepted, RecoveryPlan.RefuseFounding(MeshNotation.Parse(members)) is null);

    [Theory]
    [InlineData($"a#1,{Three} b#9", "Waiting for b, c. If their disks are lost, run chirps leases recover on a")]
    [InlineData("d#4", $"Waiting for a, b, c. {FoundingPlan.JoinFirst}")]
    [InlineData("d#4 e#5", "Waiting for a, b, c. If their disks are lost, run chirps leases bootstrap, which starts without the stored values")]
    [InlineData($"a#1,{Three} b#2,{Three} c#3,dead=5", "Waiting for c. The others (a, b) are enough for a majority: if this lasts, see their /readyz and logs")]
    [InlineData($"a#1,{Three} b#2,{Three} c#3,{Three}", "although they are running. If this lasts, see their logs")]
    public void The_advice_names_the_missing_voters_and_the_command_that_fits(string members, string advice)
        => Assert.EndsWith(advice, RecoveryPlan.Explain(MeshNotation.Voters("a#1 b#2 c#3"), MeshNotation.Parse(members)), StringComparison.Ordinal);

    [Theory]
    [InlineData($"a#1,{Three} b#2,dead=3 c#3,dead=60", 7)]
    [InlineData($"a#1,{Three},new", 9)]
    public void A_group_is_replaced_only_after_its_leases_have_expired(string members, int seconds)
        => Assert.Equal(TimeSpan.FromSeconds(seconds), MeshNotation.Parse(members).TimeUntilLeasesEnd(TimeSpan.FromSeconds(10)));
}

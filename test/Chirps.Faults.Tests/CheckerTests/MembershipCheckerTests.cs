using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

public sealed class MembershipCheckerTests
{
    private readonly Story _story = new();

    [Theory]
    [InlineData(FaultKind.Stop, "n2")]
    [InlineData(FaultKind.Kill, "n3")]
    [InlineData(FaultKind.Network, null)]
    public void The_death_of_a_node_that_had_no_failure_is_rejected(FaultKind kind, string? node)
        => Assert.Equal(["false-death"], _story.Fault(kind, node, 149, 151).Add(Story.A, 150, new DeclaredDead("n2")).Rules(new MembershipChecker()));

    [Theory]
    [InlineData(152, 0)]
    [InlineData(155, 1)]
    public void A_killed_node_must_be_declared_dead_in_time(double declaredAt, int findings)
    {
        _story.History.Processes.Add(new ProcessRecord("n3.1", 0) { Ended = 150, Ending = Ending.Killed });

        _story.Fault(FaultKind.Kill, "n3", 150, 160).Add(Story.A, 151, new DeclaredDead("n3")).Add(Story.B, declaredAt, new DeclaredDead("n3"));

        Assert.Equal(Enumerable.Repeat("missed-death", findings), _story.Rules(new MembershipChecker()));
    }

    [Fact]
    public void A_view_that_still_has_the_former_process_of_a_node_is_rejected()
    {
        _story.History.Processes.Add(new ProcessRecord("n2.2", 150));

        _story.Add("n2.2", 201, Story.Ready() with { Members = [Story.A, "n2.2"] });

        Assert.Equal(["n1.1 sees exactly the running processes"], new MembershipChecker().Stalled(_story.History, 200, 300));
    }

    [Fact]
    public void A_revoked_node_that_becomes_a_member_is_rejected()
        => Assert.Equal(["revoked-admitted"], _story.Add(Story.B, 310, Story.Ready("revoked.2")).Rules(new CertificateChecker()));
}

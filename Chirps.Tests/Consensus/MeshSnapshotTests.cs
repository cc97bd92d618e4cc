using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;

namespace Chirps.Tests.Consensus;

/// <summary>Which group a node uses, remembers and leaves. Members are written in <see cref="MeshNotation"/>.</summary>
public sealed class MeshSnapshotTests
{
    [Theory]
    [InlineData("d#4 a#1,stores=7@5:a#1", "7@5:a#1")]
    [InlineData("a#1,stores=7@5:a#1+b#2 b#2,stores=7@9:b#2", "7@9:b#2")] // a learns that it was removed
    [InlineData("a#1,stores=7@5:a#1+b#2 d#4,knows=7@9:b#2", "7@9:b#2")]
    [InlineData("a#1,stores=7@5:a#1 b#2,stores=7@9:a#1", "7@5:a#1")] // nothing to write
    [InlineData("d#4,knows=9@5:e#5 a#1,stores=7@5:a#1", "7@5:a#1")]
    [InlineData("d#4,knows=7@5:a#1 a#9", "7@5:a#1")]
    [InlineData("d#4 e#5,knows=7@5:a#1", null)]
    public void A_node_remembers_the_latest_voters_of_the_group_that_runs(string members, string? remembered)
    {
        var mesh = MeshNotation.Parse(members);

        Assert.Equal(remembered is null ? null : MeshNotation.Group(remembered), mesh.ToRemember(mesh.Own.Group));
    }

    [Theory]
    [InlineData("a#1,stores=7@5:a#1 b#2,stores=9@5:b#2", true)]
    [InlineData("a#1,stores=7@5:a#1 b#2,dead=5,stores=9@5:b#2", true)]
    [InlineData("a#1,stores=9@5:a#1 b#2,stores=7@5:b#2", false)]
    [InlineData("a#1,stores=7@5:a#1 d#4,knows=9@5:b#2", false)]
    [InlineData("a#1,stores=7@5:a#1 d#4,stores=9@5:b#2", false)] // d is a former voter of a group that is gone
    [InlineData("d#4,stores=9@5:b#2 a#1,stores=7@5:a#1", true)]
    public void Only_a_voter_of_another_group_makes_a_node_move_its_replica_aside(string members, bool retires) => Assert.Equal(retires, MeshNotation.Parse(members).MustRetire);

    [Theory]
    [InlineData("a#1,stores=7@5:a#1+b#2", "a#00000001 7-1 5 a#00000001,b#00000002  2")]
    [InlineData("a#1,stores=7@5:b#2", "a#00000001 7-1 0   2 7-1 5 b#00000002")]
    [InlineData("a#1,knows=7@5:b#2", "a#00000001 0-0 0   2 7-1 5 b#00000002")]
    [InlineData("a#1", "a#00000001 0-0 0   2 ")]
    public void Only_a_voter_publishes_voters_where_nodes_of_0_3_read_them(string member, string text)
    {
        var view = MeshNotation.Parse(member).Own;

        Assert.Equal((text, view), (view.Encode(), VoterView.Decode(text)));
    }

    [Theory]
    [InlineData("9@5:a#1", false)]
    [InlineData("9@5:c#3", true)] // a was no voter of it
    [InlineData("7@3:a#1+b#2+c#3", true)]
    [InlineData("5@5:a#1", true)]
    public void A_damaged_voter_gives_up_neither_its_files_nor_its_record_for_a_lower_group(string own, bool givesUp)
    {
        var (mesh, other) = (MeshNotation.Parse($"a#1,knows={own},damaged b#2,stores=7@5:b#2"), MeshNotation.Group("7@5:b#2"));
        var situation = new Situation(default, default, 0, mesh, new LeaveRequest(mesh.Self.Node, default, StopPhase.None))
        {
            IsWanted = true,
            Remembered = mesh.Own.Group,
            IsRecovering = false,
            HasReplica = false,
            Replica = null,
            IsSuperseded = false,
            IsSuspended = false,
        };

        var step = Assert.IsType<Step.Ask>(Healing.TryBegin(situation)).Then(situation, [new ReleasedReply(other)]);

        Assert.Equal((givesUp, givesUp), (step.Effect is Effect.Retire, mesh.ToRemember(mesh.Own.Group) == other));
    }

    [Fact]
    public void The_view_of_a_node_of_0_3_is_understood() => Assert.Equal(
        new VoterView(VoterId.Parse("a#1"), new Origin(7, 1), MeshNotation.Group("7@5:a#1")) { IsVoter = true, Protocol = 1 }, VoterView.Decode("a#00000001 7-1 5 a#00000001 "));
}

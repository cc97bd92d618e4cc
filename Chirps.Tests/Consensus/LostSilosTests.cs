using System.Net;
using Chirps.Clustering;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Tests.Consensus;

/// <summary>Rows of the membership table whose silos no longer exist.</summary>
public sealed class LostSilosTests
{
    private static readonly DateTimeOffset _start = new(2026, 1, 31, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void A_silo_is_dead_when_its_node_runs_another_process()
        => Assert.Equal([SiloStatus.Dead, SiloStatus.Active], Mark(seconds: 0, [Silo("a", 1), Silo("b", 1)], Member("a", 2), Member("b", 1)));

    [Fact]
    public void Silos_of_missing_nodes_are_dead_when_no_active_silo_is_left_to_vote()
    {
        Row[] rows = [Silo("a", 1), Silo("b", 1), Silo("c", 1), Silo("a", 2, SiloStatus.Joining)];

        Assert.Equal([SiloStatus.Dead, SiloStatus.Active, SiloStatus.Active, SiloStatus.Joining], Mark(seconds: 4, rows, Member("a", 2), Member("b", 1, MemberStatus.Dead)));
        Assert.Equal([SiloStatus.Dead, SiloStatus.Dead, SiloStatus.Dead, SiloStatus.Joining], Mark(seconds: 6, rows, Member("a", 2), Member("b", 1, MemberStatus.Dead)));
    }

    [Theory]
    [InlineData(MemberStatus.Alive, SiloStatus.Active)]
    [InlineData(MemberStatus.Suspect, SiloStatus.Active)]
    [InlineData(MemberStatus.Dead, SiloStatus.Dead)]
    public void Orleans_decides_about_missing_nodes_while_an_active_silo_runs(MemberStatus other, SiloStatus expected)
        => Assert.Equal(expected, Mark(seconds: 60, [Silo("b", 1), Silo("c", 1)], Member("a", 1), Member("b", 1, other))[1]);

    private static SiloStatus[] Mark(int seconds, Row[] rows, params Member[] members)
    {
        var stored = rows.Select(static row => Tuple.Create(new MembershipEntry { SiloAddress = SiloAddress.New(IPAddress.Loopback, 1, 1), Status = row.Status }, row.Process.ToEtag(1))).ToArray();
        var table = new MembershipTableData([.. stored], new TableVersion(1, "1"));
        LostSilos.Mark(table, new MembershipView(members[0], members, 1, _start), _start.AddSeconds(seconds));
        return [.. stored.Select(static row => row.Item1.Status)];
    }

    private static Row Silo(string node, ulong generation, SiloStatus status = SiloStatus.Active) => new(new SiloProcess(MemberId.Parse(node), new Generation(generation)), status);

    private static Member Member(string node, ulong generation, MemberStatus status = MemberStatus.Alive)
        => new(MemberId.Parse(node), new Generation(generation), default, status, default, MeshInstant.Zero);

    private sealed record Row(SiloProcess Process, SiloStatus Status);
}

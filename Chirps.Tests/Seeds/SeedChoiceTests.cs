using System.Net;
using System.Text;
using Chirps.Channels.Copying;
using Chirps.Channels.Seeds;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Backend;

namespace Chirps.Tests.Seeds;

/// <summary>Which records a node dials. It runs at port 1, and trusts the authorities old and new.</summary>
public sealed class SeedChoiceTests
{
    [Fact]
    public void Each_recent_address_is_dialed_once_and_the_newest_first()
        => Assert.Equal([3, 2, 4], Choose([At(2, age: 9), At(3, age: -1), At(2, age: 2), At(4, age: 15), At(5, age: 16)]));

    [Fact]
    public void A_former_process_at_the_own_address_is_no_other_node() => Assert.Empty(Choose([Changed(At(1), static record => record with { Node = MemberId.Parse("former") })]));

    [Fact]
    public void Records_of_other_meshes_and_untrusted_authorities_are_ignored()
    {
        AgedRecord[] records =
        [
            Changed(At(2), static record => record with { Cluster = "other" }),
            Changed(At(3), static record => record with { Authorities = ["staging"] }),
            Changed(At(4), static record => record with { Authorities = ["intermediate", "new"] }),
        ];

        Assert.Equal([4], Choose(records));
    }

    [Theory]
    [InlineData("prod", 2, 5, true)]
    [InlineData("prod", 6, 5, false)] // written before the start
    [InlineData("prod", 16, 60, false)]
    [InlineData("other", 2, 5, false)]
    public void Another_authority_or_name_at_the_own_address_is_a_conflict_while_its_node_runs(string cluster, int age, int firstAge, bool isConflict)
    {
        var stranger = Changed(At(2, age), record => record with { Cluster = cluster, Authorities = ["staging"] });
        var twin = Changed(At(1, age), record => record with { Cluster = cluster, Node = MemberId.Parse("twin") });

        bool Conflicts(AgedRecord record) => SeedChoice.FindConflict([At(1), At(3), record], At(1).Record, ["old"], TimeSpan.FromSeconds(firstAge)) is not null;

        Assert.Equal((isConflict, isConflict), (Conflicts(stranger), Conflicts(twin)));
    }

    [Theory]
    [InlineData(MemberStatus.Alive, false)]
    [InlineData(MemberStatus.Suspect, false)]
    [InlineData(MemberStatus.Left, false)]
    [InlineData(MemberStatus.Dead, true)]
    public void A_member_is_dialed_only_if_it_seems_dead(MemberStatus status, bool isDialed)
    {
        var recorded = At(2);
        var member = new Member(recorded.Record.Node, new Generation(1), default, status, recorded.Record.Address, MeshInstant.Zero);

        Assert.Equal(isDialed, Choose([recorded], member).Length > 0);
    }

    [Theory]
    [InlineData("1 prod a 10.0.0.1:42000 ab,cd", "1 prod a 10.0.0.1:42000 ab,cd")]
    [InlineData("1 prod a [fd00::1]:42000 ab later", "1 prod a [fd00::1]:42000 ab")]
    [InlineData("2 prod a 10.0.0.1:42000 ab", null)]
    [InlineData("1 prod a 10.0.0.1 ab", null)]
    [InlineData("1 prod a/b 10.0.0.1:42000 ab", null)]
    [InlineData("", null)]
    public void A_record_is_read_as_far_as_it_is_known(string stored, string? known)
    {
        var record = SeedRecord.Parse(Encoding.UTF8.GetBytes(stored));

        Assert.Equal(known, record is null ? null : Encoding.UTF8.GetString(record.ToBytes()));
    }

    [Fact]
    public void Records_are_not_copied_to_another_store() => Assert.False(ChannelCopy.IsCopied(DurableChannels.Seeds));

    private static AgedRecord At(int port, int age = 0)
    {
        var address = MemberAddress.FromIPEndPoint(new IPEndPoint(IPAddress.Loopback, port));
        return new AgedRecord(new SeedRecord("prod", MemberId.Parse($"n{port}"), address, ["old"]), TimeSpan.FromSeconds(age));
    }

    private static AgedRecord Changed(AgedRecord aged, Func<SeedRecord, SeedRecord> change) => aged with { Record = change(aged.Record) };

    private static int[] Choose(AgedRecord[] records, params Member[] members)
        => [.. SeedChoice.Choose(records, At(1).Record, ["old", "new"], members).Select(static address => address.ToIPEndPoint().Port)];
}

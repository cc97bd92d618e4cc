using Chirps.Iggy.Embedded;
using Chirps.Tests.Quic;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class GroupMembersTests
{
    [Fact]
    public void Every_partition_has_one_owner_as_members_come_and_go()
    {
        var group = new GroupMembers();
        group.Join(client: 10, partitions: 5);
        group.Join(client: 20, partitions: 5);
        group.Join(client: 10, partitions: 5);

        Assert.Equal(2, group.Count);
        Assert.Equal([0U, 2U, 4U], group.PartitionsOf(10));
        Assert.Equal([1U, 3U], group.PartitionsOf(20));
        Assert.True(group.Leave(10, 5));
        Assert.False(group.Leave(10, 5));
        Assert.Equal([0U, 1U, 2U, 3U, 4U], group.PartitionsOf(20));
        Assert.Empty(group.PartitionsOf(10));
    }

    [Fact]
    public void A_member_that_is_away_owns_no_partition_until_it_is_back_unless_all_are_away()
    {
        var group = new GroupMembers();
        group.Join(client: 10, partitions: 2);
        group.Join(client: 20, partitions: 2);

        group.SetInactive(10, isInactive: true, partitions: 2);
        Assert.Equal([0U, 1U], group.PartitionsOf(20));
        Assert.True(group.Contains(10));
        group.SetInactive(20, isInactive: true, partitions: 2);
        Assert.Equal([0U], group.PartitionsOf(10));

        group.SetInactive(10, isInactive: false, partitions: 2);
        Assert.Equal([0U, 1U], group.PartitionsOf(10));
    }

    [Fact]
    public async Task Partitions_of_a_member_that_vanished_without_closing_its_connection_are_others_within_30_seconds()
    {
        var clock = new FakeTimeProvider();
        await using var kit = await ServerKit.StartAsync(time: clock);
        var present = await kit.ConnectWithTopicAsync(partitions: 2);
        var vanished = kit.Connect(change: options => options with { HeartbeatInterval = Timeout.InfiniteTimeSpan });
        await present.CreateGroupAsync("s", "t", "g");
        await present.JoinGroupAsync("s", "t", "g");
        await vanished.JoinGroupAsync("s", "t", "g");
        Assert.Equal("1 1", await Shares());

        clock.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal("1 1", await Shares());
        clock.Advance(TimeSpan.FromSeconds(15));

        // The server's check runs in the background.
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (await Shares() != "2 0")
        {
            timeout.Token.ThrowIfCancellationRequested();
        }

        await vanished.PingAsync();
        Assert.Equal("1 1", await Shares());

        async Task<string> Shares() => string.Join(' ', (await present.GetGroupAsync("s", "t", "g"))!.Members.Select(member => member.Partitions.Count));
    }

    [Fact]
    public void A_member_that_names_no_partition_polls_its_own_in_turn()
    {
        var group = new GroupMembers();
        group.Join(client: 10, partitions: 2);

        Assert.Equal([0U, 1U, 0U], new[] { group.NextPartition(10), group.NextPartition(10), group.NextPartition(10) }.Select(partition => partition!.Value));
        Assert.Null(group.NextPartition(20));
    }
}

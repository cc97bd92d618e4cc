using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>
/// Which member has the store. The words of a case are the members a, b, c in the order of their starts: <c>L</c> is qualified, <c>N</c> new with a lasting disk, <c>T</c> temporary,
/// <c>S</c> temporary and starting, <c>?</c> of version 0.4, <c>5</c> of version 0.5, <c>1</c> the first seed, and <c>-</c> stopping.
/// </summary>
public sealed class HostPlacementTests
{
    [Theory]
    [InlineData("L L1 L", "b")]
    [InlineData("T T1 T", "b")]
    [InlineData("T1 L L", "b")]
    [InlineData("T1 T1 L", "c")]
    [InlineData("T1 L L1", "c")]
    [InlineData("T1 L- L", "c")]
    [InlineData("T1 ? T", "a")]
    [InlineData("T L L", "")]
    [InlineData("T1 N L", "c")]
    [InlineData("T1 N T", "a")]
    [InlineData("T51 N T", "b")]
    public void The_first_seed_creates_the_store_or_a_lasting_member_in_its_place(string members, string expected)
    {
        var all = Parse(members);

        Assert.Equal(expected, string.Concat(all.Where(one => HostPlacement.Creates(one, Others(all, one))).Select(static one => one.Member)));
    }

    [Theory]
    [InlineData("L L T", "Placed", "")]
    [InlineData("L- L T", "Placed", "")]
    [InlineData("T T ?", "Own", "")]
    [InlineData("T T L L", "Own", "cd")]
    [InlineData("T L-", "Own", "")]
    [InlineData("T L", "Pinned", "")]
    [InlineData("T- L", "Pinned", "b")]
    [InlineData("T- T L T T- ?", "Own", "cdb")]
    [InlineData("T N", "Own", "")]
    [InlineData("T- T N L S", "Own", "dcbe")]
    [InlineData("N L", "Placed", "")]
    [InlineData("N- T L", "Placed", "cb")]
    [InlineData("N- T L", "Pinned", "")]
    [InlineData("N- T L", "Own", "")]
    public void A_store_moves_to_a_qualified_member_and_at_a_stop_to_any_that_stays(string members, string origin, string expected)
    {
        var all = Parse(members);

        Assert.Equal(expected, string.Concat(HostPlacement.Targets(all[0], Enum.Parse<StoreOrigin>(origin), Others(all, all[0]))));
    }

    [Fact]
    public void Of_any_three_stores_one_remains_and_no_lasting_one_is_handed_to_a_temporary_one()
    {
        DiskKind?[] disks = [DiskKind.Lasting, DiskKind.Temporary, null];
        var meetings = from a in disks from b in disks from c in disks from used in Enumerable.Range(0, 8) select (Disks: new[] { a, b, c }, Used: used);

        Assert.All(meetings, static meeting => Meet(meeting.Disks, meeting.Used));
    }

    [Theory]
    [InlineData(true, "b")]
    [InlineData(false, "a")]
    public void A_take_over_wins_against_a_used_store_unless_that_host_ranks_as_version_0_5_does(bool isCurrent, string expected)
    {
        var used = new AnnouncedServer(Name(0), "127.0.0.1:1", 1_800_000_000_000_000) { Disk = DiskKind.Lasting, HasCurrentRules = isCurrent };
        var chosen = used with { Host = Name(1), Since = HostRanking.OfTakeOver(DateTimeOffset.UnixEpoch.AddYears(60), ulong.MaxValue), HasCurrentRules = true };

        Assert.Equal(expected, HostRanking.Best([used, chosen], server => server == used).Host.ToString());
    }

    [Fact]
    public void A_take_over_ranks_before_a_known_one_although_its_clock_is_behind()
    {
        var earlier = HostRanking.OfTakeOver(DateTimeOffset.UnixEpoch.AddYears(60), ulong.MaxValue);

        Assert.True(HostRanking.OfTakeOver(DateTimeOffset.UnixEpoch.AddYears(59), earlier) < earlier);
    }

    [Theory]
    [InlineData("b", 7, "Receiving")] // the target has got the store, and moves it back
    [InlineData("b", 8, "Opening")]
    [InlineData("c", 8, "Opening")]
    public void After_an_unconfirmed_move_a_node_serves_its_copy_instead_of_replacing_it_by_another_store(string host, ulong store, string expected)
    {
        var server = new AnnouncedServer(MemberId.Parse(host), "127.0.0.1:1", store);
        var core = new HostCore(Name(0), hasSeeds: true, isVacant: false, TimeSpan.FromHours(1));

        core.Next(new HostSituation(new(1), DateTimeOffset.UnixEpoch, Parse(0, "L"), new MeshHosting([server], []))
        {
            ReadDisk = static () => new HostDisk(HasStore: true, new HostingRecord(8, Name(1), 7), IsMoveUnconfirmed: true),
            Find = static _ => new KnownHost(MemberStatus.Alive, DiskKind.Temporary),
            IsFirstSeed = static () => false,
            Request = new MoveRequest(server.Host, "1", IsAutomatic: true),
        });

        Assert.Equal(expected, core.State.ToString());
    }

    [Fact]
    public void No_store_is_created_between_the_withdrawal_of_a_host_and_the_offer_of_the_next()
    {
        var mesh = new MeshHosting([], [new ServerUser(Name(1), HasPublished: true, Name(2), 1)]);

        Assert.False(new HostVacancy(new HostingRecord(), TimeSpan.Zero).ShouldHost(new(1), mesh, static _ => MemberStatus.Alive));
    }

    /// <summary>Lets all hosts decide at the same time, until one is left.</summary>
    private static void Meet(DiskKind?[] disks, int usedBits)
    {
        var servers = disks.Select(static (disk, index) => new AnnouncedServer(Name(index), "127.0.0.1:1", (ulong)index + 1) { Disk = disk, IsOffered = true }).ToList();
        ServerUser[] users = [.. servers.Where((_, index) => ((usedBits >> index) & 1) == 1).Select(static (server, index) => new ServerUser(Name(10 + index), true, server.Host, server.Store))];
        while (servers.Count > 1)
        {
            var handovers = servers.Select(own => (From: own, To: WinnerFor(own, servers, users))).Where(static one => one.To is not null).ToArray();
            Assert.NotEmpty(handovers);
            Assert.DoesNotContain(handovers, static one => one.From.Disk == DiskKind.Lasting && one.To!.Disk == DiskKind.Temporary);
            servers.RemoveAll(server => handovers.Any(one => one.From == server));
            Assert.All(handovers, one => Assert.Contains(servers, server => server.Host == one.To!.Host));
        }
    }

    private static AnnouncedServer? WinnerFor(AnnouncedServer own, List<AnnouncedServer> servers, ServerUser[] users)
    {
        // A released host does not see disks.
        var others = new MeshHosting([.. servers.Where(server => server != own).Select(server => own.Disk is null ? server with { Disk = null } : server)], users);
        var election = new HostElection();
        election.Decide(new(1), own, others, static _ => true, static _ => MemberStatus.Alive);
        election.Decide(new MeshInstant(1) + HostElection.Timeout, own, others, static _ => true, static _ => MemberStatus.Alive);
        return election.Winner;
    }

    private static MemberId Name(int index) => MemberId.Parse($"{(char)('a' + index)}");

    private static MeshHosting Others(HostCandidate[] all, HostCandidate self) => new([], []) { Candidates = [.. all.Where(one => one != self)] };

    private static HostCandidate[] Parse(string members) => [.. members.Split(' ').Index().Where(static one => one.Item != "?").Select(static one => Parse(one.Index, one.Item))];

    private static HostCandidate Parse(int index, string word)
    {
        var disk = word[0] is 'L' or 'N' ? DiskKind.Lasting : DiskKind.Temporary;
        return new HostCandidate(Name(index), disk)
        {
            IsFirst = word[^1] == '1',
            IsStopping = word[^1] == '-',
            Generation = (ulong)index,
            HasCurrentRules = !word.Contains('5', StringComparison.Ordinal),
            Standing = new MemberStanding(IsNew: word[0] == 'N', IsStarting: word[0] == 'S').With(disk),
        };
    }
}

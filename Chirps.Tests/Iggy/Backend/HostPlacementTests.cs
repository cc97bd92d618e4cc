using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>
/// Which member has the store. The words of a case are the members a, b, c in the order of their starts: <c>L</c> is lasting, <c>T</c> temporary, <c>?</c> of a released version,
/// <c>1</c> the first seed, and <c>-</c> stopping.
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
    public void The_first_seed_creates_the_store_or_a_lasting_member_in_its_place(string members, string expected)
    {
        var all = Parse(members);

        Assert.Equal(expected, string.Concat(all.Where(one => HostPlacement.Creates(one, Others(all, one))).Select(static one => one.Member)));
    }

    [Theory]
    [InlineData("L L T", false, "")]
    [InlineData("L- L T", false, "")]
    [InlineData("T T ?", false, "")]
    [InlineData("T T L L", false, "cd")]
    [InlineData("T L-", false, "")]
    [InlineData("T L", true, "")]
    [InlineData("T- L", true, "b")]
    [InlineData("T- T L T T- ?", false, "cdb")]
    public void A_temporary_host_moves_to_a_lasting_member_and_at_its_stop_to_any_that_stays(string members, bool isPinned, string expected)
    {
        var all = Parse(members);

        Assert.Equal(expected, string.Concat(HostPlacement.Targets(all[0], isPinned, Others(all, all[0]))));
    }

    [Fact]
    public void Of_any_three_stores_one_remains_and_no_lasting_one_is_handed_to_a_temporary_one()
    {
        DiskKind?[] disks = [DiskKind.Lasting, DiskKind.Temporary, null];
        var meetings = from a in disks from b in disks from c in disks from used in Enumerable.Range(0, 8) select (Disks: new[] { a, b, c }, Used: used);

        Assert.All(meetings, static meeting => Meet(meeting.Disks, meeting.Used));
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
        => new(Name(index), word[0] == 'L' ? DiskKind.Lasting : DiskKind.Temporary) { IsFirst = word[^1] == '1', IsStopping = word[^1] == '-', Generation = (ulong)index };
}

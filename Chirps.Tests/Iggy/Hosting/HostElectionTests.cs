using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Hosting;
using Chirps.Iggy.Hosting.Core;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>The choice between several hosts of durable messages. All members decide independently until the result is stable, in every combination.</summary>
public sealed class HostElectionTests
{
    private static readonly bool[] _both = [false, true];

    /// <summary>Two hosts that meet: each with or without a member that uses it, of this version or of 0.2.0, in each order of age and name.</summary>
    public static TheoryData<bool, bool, bool, bool, bool, bool> Meetings
    {
        get
        {
            var data = new TheoryData<bool, bool, bool, bool, bool, bool>();
            foreach (var bits in Enumerable.Range(0, 64))
            {
                data.Add(_both[bits & 1], _both[(bits >> 1) & 1], _both[(bits >> 2) & 1], _both[(bits >> 3) & 1], _both[(bits >> 4) & 1], _both[(bits >> 5) & 1]);
            }

            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Meetings))]
    public void One_host_remains_and_all_use_it(bool firstIsUsed, bool secondIsUsed, bool firstIsOlder, bool namesAreTurned, bool firstIsReleased, bool secondIsReleased)
    {
        var firstSince = firstIsOlder ? 10ul : 20ul;
        var first = new ModelNode(namesAreTurned ? "z" : "a", firstIsReleased) { Since = firstSince };
        var second = new ModelNode(namesAreTurned ? "a" : "z", secondIsReleased) { Since = 15 };
        ModelNode[] usersOfFirst = firstIsUsed ? [new ModelNode("m", firstIsReleased) { Uses = first }] : [];
        ModelNode[] usersOfSecond = secondIsUsed ? [new ModelNode("n", secondIsReleased) { Uses = second }] : [];
        var mesh = new ModelMesh([first, second, .. usersOfFirst, .. usersOfSecond]);

        mesh.Run();

        var host = Assert.Single(mesh.Nodes, static node => node.IsAnnounced);
        Assert.All(mesh.Nodes, node => Assert.Same(host, node.Uses));

        // Two hosts of 0.2.0 compare only the age of their stores.
        var (isFirst, isSecond) = (firstIsReleased && secondIsReleased) ? (false, false) : (firstIsUsed, secondIsUsed);
        var firstWins = isFirst == isSecond ? firstIsOlder : isFirst;
        Assert.Same(firstWins ? first : second, host);
    }

    [Fact]
    public void A_host_does_not_yield_to_an_older_store_whose_server_does_not_answer()
    {
        var (own, other) = (Server("z", 2), Server("a", 1) with { IsOffered = true });
        var election = new HostElection();

        election.Decide(new(1), own, new MeshHosting([other], [new(other.Host, HasPublished: true)]), static _ => false, static _ => MemberStatus.Alive);

        Assert.Equal(HostRole.ServesMesh, election.Role);
    }

    [Fact]
    public void A_host_yields_to_an_older_store_only_after_its_own_was_unused_for_a_while()
    {
        var (own, other, user) = (Server("b", 2), Server("a", 1) with { IsOffered = true, IsAnnounced = false }, MemberId.Parse("c"));
        var election = new HostElection();
        var (unused, used) = (new ServerUser(user, HasPublished: true), new ServerUser(user, HasPublished: true, own.Host, own.Store));

        Assert.Equal(HostRole.ServesMesh, Decide(new(1), unused));
        Assert.Equal(HostRole.ServesMesh, Decide(new MeshInstant(1) + HostElection.Timeout, used));
        Assert.Equal(HostRole.ServesMesh, Decide(new MeshInstant(2) + HostElection.Timeout, unused));
        Assert.Equal(HostRole.Yields, Decide(new MeshInstant(2) + (2 * HostElection.Timeout), unused));

        HostRole Decide(MeshInstant now, ServerUser said)
        {
            election.Decide(now, own, new MeshHosting([other], [new(other.Host, HasPublished: true), said]), static _ => true, static _ => MemberStatus.Alive);
            return election.Role;
        }
    }

    [Fact]
    public void A_single_node_with_an_older_store_replaces_a_host_only_if_no_member_uses_that()
    {
        var (own, host) = (Server("a", 1) with { IsAnnounced = false }, Server("b", 2) with { IsOffered = true });
        var (alone, used) = (new HostElection(), new HostElection());
        ServerUser self = new(host.Host, HasPublished: true);

        Assert.Equal(HostRole.ServesItself, Decide(alone, new(1), self));
        Assert.Equal(HostRole.ServesMesh, Decide(alone, new MeshInstant(1) + HostElection.Timeout, self));

        Assert.Equal(HostRole.ServesItself, Decide(used, new(1), self));
        Assert.Equal(HostRole.Yields, Decide(used, new(2), self, new ServerUser(MemberId.Parse("c"), HasPublished: true, host.Host, host.Store)));

        HostRole Decide(HostElection election, MeshInstant now, params ServerUser[] users)
        {
            election.Decide(now, own, new MeshHosting([host], users), static _ => true, static _ => MemberStatus.Alive);
            return election.Role;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_was_alone_for_long_yields_although_it_sees_the_host_before_its_user(bool isReleased)
    {
        var (own, host) = (Server("a", 1) with { IsAnnounced = false }, Server("b", 2) with { IsOffered = !isReleased });
        var (self, member) = (new ServerUser(host.Host, HasPublished: true), MemberId.Parse("c"));
        var user = isReleased ? new ServerUser(member, HasPublished: false) : new ServerUser(member, HasPublished: true, host.Host, host.Store);
        var election = new HostElection();
        var joined = new MeshInstant(1) + TimeSpan.FromHours(1);
        var userSeen = joined + TimeSpan.FromMilliseconds(100);

        HostRole[] roles =
        [
            Decide(new(1), new MeshHosting([], [])),
            Decide(joined, new MeshHosting([host], [self])),
            Decide(userSeen, new MeshHosting([host], [self, user])),
            Decide(joined + HostElection.Timeout, new MeshHosting([host], [self, user])),
            Decide(userSeen + HostElection.Timeout, new MeshHosting([host], [self, user])),
        ];

        Assert.DoesNotContain(HostRole.ServesMesh, roles);
        Assert.Equal(HostRole.Yields, roles[^1]);

        HostRole Decide(MeshInstant now, MeshHosting mesh)
        {
            election.Decide(now, own, mesh, static _ => true, static _ => MemberStatus.Alive);
            return election.Role;
        }
    }

    [Theory]
    [InlineData(MemberStatus.Dead, false)]
    [InlineData(MemberStatus.Left, false)]
    [InlineData(null, true)]
    public void A_single_node_replaces_an_absent_host_only_after_the_mesh_has_forgotten_it(MemberStatus? status, bool serves)
    {
        var election = new HostElection();
        var mesh = new MeshHosting([], [new(MemberId.Parse("m"), HasPublished: true, MemberId.Parse("h"), 7)]);

        election.Decide(new(1), Server("a", 1) with { IsAnnounced = false }, mesh, static _ => true, _ => status);

        Assert.Equal(serves ? HostRole.ServesMesh : HostRole.ServesItself, election.Role);
    }

    [Fact]
    public void A_restarted_host_serves_the_mesh_immediately_if_others_use_it()
    {
        var election = new HostElection();
        var mesh = new MeshHosting([], [new(MemberId.Parse("m"), HasPublished: true, MemberId.Parse("a"), 1), new(MemberId.Parse("n"), HasPublished: false)]);

        election.Decide(new(1), Server("a", 1) with { IsAnnounced = false }, mesh, static _ => true, static _ => MemberStatus.Alive);

        Assert.Equal(HostRole.ServesMesh, election.Role);
    }

    [Fact]
    public void While_a_node_of_0_1_hosts_the_lowest_name_wins()
    {
        var (old, young, former) = (Server("z", 1), Server("a", 2), Server("m", null));

        Assert.Equal(young, EarlyVersions.Choose([young, old, former]));
        Assert.Equal(former, EarlyVersions.Choose([old, former]));
        Assert.Equal(old, EarlyVersions.Choose([young, old]));
    }

    [Theory]
    [InlineData(MemberStatus.Dead, false)]
    [InlineData(MemberStatus.Left, false)]
    [InlineData(MemberStatus.Alive, true)]
    [InlineData(null, true)]
    public void After_a_handover_a_node_serves_again_only_if_the_new_host_was_forgotten_or_no_longer_hosts(MemberStatus? status, bool serves)
    {
        var vacancy = new HostVacancy(new HostingRecord(2, MemberId.Parse("h"), 1), HostElection.Timeout);

        Assert.False(vacancy.ShouldHost(new(1), new MeshHosting([], []), _ => status));
        Assert.Equal(serves, vacancy.ShouldHost(new MeshInstant(1) + HostElection.Timeout, new MeshHosting([], []), _ => status));
    }

    [Fact]
    public void After_a_handover_a_node_serves_again_if_the_new_host_has_lost_its_store()
    {
        var vacancy = new HostVacancy(new HostingRecord(2, MemberId.Parse("h"), 1), HostElection.Timeout);

        Assert.False(vacancy.ShouldHost(new(1), new MeshHosting([Server("h", 1)], []), static _ => MemberStatus.Alive));
        Assert.True(vacancy.ShouldHost(new(1), new MeshHosting([Server("h", 9)], []), static _ => MemberStatus.Alive));
    }

    private static AnnouncedServer Server(string host, ulong? since) => new(MemberId.Parse(host), "127.0.0.1:1", since);

    /// <summary>Members that see each other's state without delay.</summary>
    private sealed class ModelMesh(ModelNode[] nodes)
    {
        public ModelNode[] Nodes => nodes;

        public void Run()
        {
            // Hosts of 0.2.0, and hosts that have users, were announced before they met.
            foreach (var node in nodes.Where(static node => node.Since is not null))
            {
                node.Uses = node;
                node.IsAnnounced = node.IsReleased || nodes.Any(other => other != node && other.Uses == node);
            }

            for (var (round, now) = (0, new MeshInstant(1)); round < 20; round++, now += HostElection.Timeout)
            {
                Array.ForEach(nodes, node => node.Act(now, nodes));
            }
        }
    }

    private sealed class ModelNode(string name, bool isReleased)
    {
        private readonly HostElection _election = new();
        private ulong? _rank;

        public MemberId Id { get; } = MemberId.Parse(name);

        public bool IsReleased => isReleased;

        /// <summary>When its store was created; <see langword="null"/> if it does not host.</summary>
        public ulong? Since { get; init; }

        public bool IsAnnounced { get; set; }

        public bool HasHandedOver { get; private set; }

        public ModelNode? Uses { get; set; }

        private AnnouncedServer Server => new(Id, "127.0.0.1:1", _rank ?? Since) { Store = Since ?? 0, IsAnnounced = IsAnnounced, IsOffered = !isReleased };

        public void Act(MeshInstant now, ModelNode[] all)
        {
            var others = all.Where(node => node != this).ToArray();
            if (isReleased)
            {
                // The rule of 0.2.0 for hosts and their users: the oldest announced store wins.
                var oldest = EarlyVersions.Choose([.. all.Where(node => node.IsAnnounced || (node == this && Since is not null)).Select(static node => node.Server)]);
                Uses = all.FirstOrDefault(node => node.Id == oldest?.Host) ?? Uses;
                IsAnnounced = Since is not null && Uses == this;
                return;
            }

            if (Since is null || HasHandedOver)
            {
                if (Uses is not { IsAnnounced: true })
                {
                    Uses = all.FirstOrDefault(static node => node.IsAnnounced) ?? Uses;
                }

                return;
            }

            var mesh = new MeshHosting(
                [.. others.Where(static node => node.Since is not null && !node.HasHandedOver && (node.IsAnnounced || !node.IsReleased)).Select(static node => node.Server)],
                [.. others.Select(
                    static node => node.IsReleased ? new ServerUser(node.Id, node.IsAnnounced, default, 0) : new ServerUser(node.Id, true, node.Uses?.Id ?? default, node.Uses?.Since ?? 0))]);
            _rank = _election.Decide(now, Server, mesh, static _ => true, static _ => MemberStatus.Alive);
            IsAnnounced = _election.Role == HostRole.ServesMesh;
            HasHandedOver = _election.Role == HostRole.Yields;
        }
    }
}

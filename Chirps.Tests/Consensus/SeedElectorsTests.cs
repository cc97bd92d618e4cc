using System.Net;
using System.Net.Sockets;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Tests.Consensus;

/// <summary>Which members the seeds of node a stand for. It runs at 127.0.0.1, and b at 127.0.0.2.</summary>
public sealed class SeedElectorsTests
{
    private static readonly Dictionary<string, string> _hosts = new() { ["pods"] = "127.0.0.3 127.0.0.2 127.0.0.1", ["both"] = "::2 127.0.0.2", ["own"] = "127.0.1.1" };

    [Theory]
    [InlineData("", "a", 1)]
    [InlineData("127.0.0.2:1 127.0.0.1:1 127.0.0.3:1", "b a 127.0.0.3:1", 2)]
    [InlineData("pods:1", "a b 127.0.0.3:1", 2)]
    [InlineData("both:1 127.0.0.2:1", "b", 1)]
    [InlineData("own:1 unknown:1", "a unknown:1", 2)]
    public void Each_node_among_the_seeds_counts_once(string seeds, string electors, int needed)
    {
        var options = new NodeOptions { ListenAddress = "127.0.0.1:1", Seeds = { Nodes = seeds.Split(' ', StringSplitOptions.RemoveEmptyEntries) } };
        Member[] members = [Member("a", "127.0.0.1:1"), Member("gone", "127.0.0.2:1", MemberStatus.Left), Member("b", "127.0.0.2:1")];

        var found = new SeedElectors(options, Resolve, TimeProvider.System).Find(new MembershipView(members[0], members, 1, default), CancellationToken.None);

        Assert.Equal((electors, needed), (string.Join(' ', found.Electors.Select(static elector => elector.Node.IsDefault ? elector.Name : elector.Node.ToString())), found.Needed));
    }

    private static Task<IPAddress[]> Resolve(string host, CancellationToken cancellationToken) => host == "unknown"
        ? Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound))
        : Task.FromResult(Array.ConvertAll(_hosts.GetValueOrDefault(host, host).Split(' '), IPAddress.Parse));

    private static Member Member(string node, string address, MemberStatus status = MemberStatus.Alive)
        => new(MemberId.Parse(node), new Generation(1), default, status, MemberAddress.FromIPEndPoint(IPEndPoint.Parse(address)), MeshInstant.Zero);
}

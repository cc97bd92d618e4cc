using System.Net;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Node;

/// <summary>All nodes stop and restart without a seed.</summary>
public sealed class KnownAddressesTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Group", "waits")]
    public async Task Nodes_that_all_restart_find_each_other_again(bool inOrder)
    {
        await using var mesh = new MeshFixture();
        string[] names = ["a", "b", "c"];
        var before = await mesh.StartAsync(names.Select(name => MeshFixture.Reserved(mesh.Options(name))).ToArray());
        var addresses = before.Select(static node => node.Membership.Self.Address.ToString()).ToList();
        if (!inOrder)
        {
            await MeshFixture.Eventually("each has kept the others", () => names.All(name => Stored(mesh, name).Addresses.Count == 2));
        }

        foreach (var node in before)
        {
            await (inOrder ? node.LeaveAsync() : Task.CompletedTask);
            await node.DisposeAsync();
        }

        var after = new List<MeshNode>();
        foreach (var (name, address) in names.Zip(addresses))
        {
            var options = mesh.Options(name);
            options.Mesh.ListenAddress = address;
            after.Add(await mesh.StartAsync(options));
        }

        await MeshFixture.Eventually("they are one mesh", () => after.TrueForAll(static node => node.Membership.Count(MemberStatus.Alive) == 3));
    }

    [Fact]
    public async Task A_node_whose_previous_members_are_gone_joins_soon()
    {
        await using var mesh = new MeshFixture();
        await File.WriteAllTextAsync(PathOf(mesh, "a"), "127.0.0.1:9\nno address\n");

        var node = await mesh.StartAsync(mesh.Options("a"));

        await node.Joined.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Theory]
    [InlineData(MembershipCarrier.Quic)]
    [InlineData(MembershipCarrier.Udp)]
    public async Task Another_application_at_the_address_of_a_former_member_stays_separate(MembershipCarrier carrier)
    {
        var log = new RecordingLogger();
        await using var mesh = new MeshFixture(log);
        var before = await mesh.StartAsync(Options("a1"), MeshFixture.Reserved(Options("a2")));
        var other = Options("b");
        other.Mesh.ListenAddress = before[1].Membership.Self.Address.ToString();
        foreach (var node in before)
        {
            await node.LeaveAsync();
            await node.DisposeAsync();
        }

        var stranger = await mesh.StartAsync(other);
        var restarted = await mesh.StartAsync(Options("a1"));
        await restarted.Joined.WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal((1, 1), (restarted.Membership.Members.Count, stranger.Membership.Members.Count));
        await MeshFixture.Eventually("the other node is named", () => log.At(LogLevel.Information).Any(text => text.StartsWith($"b answers at {other.Mesh.ListenAddress}", StringComparison.Ordinal)));

        MeshOptions Options(string name)
        {
            var options = mesh.Options(name);
            options.Swim.Carrier = carrier;
            return options;
        }
    }

    [Fact]
    public async Task The_only_seed_has_joined_after_a_restart_when_it_knows_the_members()
    {
        await using var mesh = new MeshFixture();
        var seed = MeshFixture.Reserved(mesh.Options("seed"));
        seed.Mesh.Seeds.Nodes = [seed.Mesh.ListenAddress];
        var before = await mesh.StartAsync(seed, mesh.Options("b"), mesh.Options("c"));
        await before[0].LeaveAsync();
        await before[0].DisposeAsync();

        var restarted = await mesh.StartAsync(seed);
        await restarted.Joined.WaitAsync(MeshFixture.WaitTimeout);

        Assert.True(restarted.Membership.Count(MemberStatus.Alive) > 1, "The seed has joined, and is alone.");
    }

    /// <summary>0.5.0 reads the first 64 lines, and skips those that are no address.</summary>
    [Fact]
    public void The_previous_release_finds_all_addresses_in_the_file()
    {
        var addresses = Enumerable.Range(1, 64).Select(static port => new IPEndPoint(IPAddress.Loopback, port)).ToArray();

        var text = new FormerMembers([.. addresses.Select(MemberAddress.FromIPEndPoint)], [MemberId.Parse("10")]).Format();

        Assert.Equal(addresses, text.Split('\n').Take(64).Select(IPEndPoint.Parse));
        Assert.False(IPEndPoint.TryParse(text.Split('\n')[^1], out _));
    }

    private static FormerMembers Stored(MeshFixture mesh, string name) => FormerMembers.Parse(NodeFile.Members.Read(mesh.Directory, MemberId.Parse(name)).Text);

    private static string PathOf(MeshFixture mesh, string name) => Path.Combine(mesh.Directory, $"members-{name}");
}

using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>All nodes stop and restart without a seed.</summary>
public sealed class KnownAddressesTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_that_all_restart_find_each_other_again(bool inOrder)
    {
        await using var mesh = new MeshFixture();
        string[] names = ["a", "b", "c"];
        var before = await mesh.StartAsync(names.Select(name => MeshFixture.Reserved(mesh.Options(name))).ToArray());
        var addresses = before.Select(static node => node.Membership.Self.Address.ToString()).ToList();
        if (!inOrder)
        {
            await MeshFixture.Eventually("each has kept the others", () => names.All(name => NodeFile.Members.Read(mesh.Directory, MemberId.Parse(name)).Text.Split('\n').Length == 2));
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

    private static string PathOf(MeshFixture mesh, string name) => Path.Combine(mesh.Directory, $"members-{name}");
}

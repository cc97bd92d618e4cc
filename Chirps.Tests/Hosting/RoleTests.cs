using Chirps.Consensus;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace Chirps.Tests.Hosting;

/// <summary>Roles, zones and readiness decide which nodes get work.</summary>
public sealed class RoleTests : IAsyncLifetime
{
    private static readonly string[] _keys = [.. Enumerable.Range(0, 200).Select(static number => $"customer/{number}")];

    private readonly MeshHosts _hosts = new();
    private readonly Dictionary<string, IOwners> _owners = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Members_have_their_roles_and_zones_and_are_listed_when_they_are_ready()
    {
        var web = await StartAsync("a", "west", "web");
        await using var lists = web.WatchReadyMembersAsync("cache").GetAsyncEnumerator();
        Assert.Empty(await NextAsync(lists));
        var cache = await StartAsync("b", "east", "cache", "jobs");
        await MeshFixture.Eventually("the roles of b arrive", () => web.Members.Any(static member => member is { Roles: ["cache", "jobs"], Zone: "east" }));
        Assert.Empty(web.ReadyMembers());

        await Task.WhenAll(web.SetStateAsync("ready", ""), cache.SetStateAsync("ready", ""));
        Assert.Equal(["b"], await NextAsync(lists));
        Assert.Same(web.ReadyMembers("cache"), web.ReadyMembers("cache"));
        Assert.Equal(web.Self, Assert.Single(web.ReadyMembers("web")));

        // Until the deletion arrives, a false suspicion of b would also yield a new list.
        await cache.DeleteStateAsync("ready");
        await MeshFixture.Eventually("the deletion arrives", () => web.ReadyMembers("cache").Count == 0);
        Assert.Empty(await NextAsync(lists));
    }

    [Fact]
    public async Task All_users_of_a_node_share_one_member_list_and_other_key_values_leave_it_unchanged()
    {
        var mesh = await StartAsync("a", "west", "web");
        await mesh.SetStateAsync("ready", "");
        await MeshFixture.Eventually("a is ready", () => mesh.ReadyMembers().Count == 1);
        var (members, ready) = (mesh.Members, mesh.ReadyMembers("web"));

        await mesh.SetStateAsync("other", "");
        await MeshFixture.Eventually("the key is published", () => mesh.TryGetState<string>(mesh.Self.Id, "other", out _));

        Assert.Same(members, await new Chirps.Grains.Nodes.LocalNode(((Chirps.Hosting.Mesh)mesh).Node).Members());
        Assert.Same(ready, mesh.ReadyMembers("web"));
    }

    [Fact]
    public async Task A_new_member_that_is_not_ready_leaves_the_ready_members_unchanged()
    {
        var mesh = await StartAsync("a", "west", "web");
        await mesh.SetStateAsync("ready", "");
        await MeshFixture.Eventually("a is ready", () => mesh.ReadyMembers().Count == 1);
        var ready = mesh.ReadyMembers();

        await StartAsync("b", "west", "web");
        await MeshFixture.Eventually("b has joined", () => mesh.Members.Count == 2);

        Assert.Same(ready, mesh.ReadyMembers());
    }

    [Fact]
    public async Task Only_ready_nodes_of_the_role_own_keys_and_the_plain_owners_stay_as_released()
    {
        var (web, ready, starting) = (await StartAsync("a", "", "web"), await StartAsync("b", "", "cache"), await StartAsync("c", "", "cache"));
        var caches = _owners["a"].AmongReady("cache");
        var none = await Assert.ThrowsAsync<MeshRequestException>(() => caches.RequestAsync<string, string>("key", "?", "who"));
        Assert.StartsWith("No member with the role 'cache' is ready", none.Message, StringComparison.Ordinal);

        await Task.WhenAll(web.SetStateAsync("ready", ""), ready.SetStateAsync("ready", ""));
        await MeshFixture.Eventually("a knows all", () => web.ReadyMembers().Count == 2 && web.Members.Count(static member => member.Roles.Count > 0) == 3);

        Assert.Equal([ready.Self.Id], _keys.Select(caches.Current.OwnerOf).Distinct());
        Assert.Equal(new OwnerView([web.Self.Id, ready.Self.Id, starting.Self.Id]).Number, _owners["a"].Current.Number);
    }

    [Fact]
    public void Replicas_begin_with_the_owner_and_use_every_zone_before_one_is_used_twice()
    {
        var members = "a1 a2 a3 b1 b2 c1".Split(' ').Select(static name => new MemberInfo(new NodeId(name), MemberState.Alive, 1, 0, "", default) { Zone = name[..1] }).ToArray();
        var (view, plain) = (OwnerView.Of(members), new OwnerView(members.Select(static member => member.Id)));

        Assert.All(_keys, key =>
        {
            var replicas = view.ReplicasOf(key, 5);
            Assert.Equal(view.OwnerOf(key), replicas[0]);
            Assert.Equal(("abc", "ab"), (Zones(replicas.Take(3)), Zones(replicas.Skip(3))));
            Assert.Equal(plain.OwnersOf(key, 3), plain.ReplicasOf(key, 3));
        });

        static string Zones(IEnumerable<NodeId> nodes) => string.Concat(nodes.Select(static node => node.Value[0]).Order());
    }

    [Fact]
    public async Task A_request_to_any_member_prefers_ready_ones_and_then_the_zone_of_the_caller()
    {
        IMesh[] nodes = [await StartAsync("a", "west"), await StartAsync("b", "east"), await StartAsync("c", "west")];
        var responders = nodes.Select(static mesh => mesh.Respond<string, string>("who", (_, _, _) => ValueTask.FromResult(mesh.Self.Id.Value))).ToArray();
        Task<string[]> AskAsync() => Task.WhenAll(Enumerable.Range(0, 20).Select(_ => nodes[0].RequestAnyAsync<string, string>("who", "?", MeshFixture.WaitTimeout)));

        await nodes[1].SetStateAsync("ready", "");
        await MeshFixture.Eventually("b is ready", () => nodes[0].ReadyMembers().Count == 1);
        Assert.Equal(["b"], (await AskAsync()).Distinct());

        await nodes[2].SetStateAsync("ready", "");
        await MeshFixture.Eventually("c is ready", () => nodes[0].ReadyMembers().Count == 2);
        Assert.Equal(["c"], (await AskAsync()).Distinct());
        Array.ForEach(responders, static responder => responder.Dispose());
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    public async Task Only_an_idempotent_request_goes_to_the_next_member_when_the_first_one_is_gone(bool toOwner, bool isIdempotent)
    {
        var (caller, first) = (await StartAsync("a", ""), await StartAsync("b", ""));
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var next = caller.Respond<string, string>("who", static (_, _, _) => ValueTask.FromResult("a"));
        using var hanging = first.Respond<string, string>("who", async (_, _, canceled) =>
        {
            asked.SetResult();
            await Task.Delay(Timeout.Infinite, canceled);
            return "b";
        });
        await first.SetStateAsync("ready", "");
        await MeshFixture.Eventually("b is ready", () => caller.ReadyMembers().Count == 1);
        var (owners, options) = (_owners["a"], new MeshRequestOptions { IsIdempotent = isIdempotent, Deadline = MeshFixture.WaitTimeout });
        var request = toOwner
            ? owners.RequestAsync<string, string>(_keys.First(key => owners.Current.OwnerOf(key) == first.Self.Id), "?", "who", options)
            : caller.RequestAnyAsync<string, string>("who", "?", options);

        await asked.Task.WaitAsync(MeshFixture.WaitTimeout);
        await first.LeaveAsync();

        if (isIdempotent)
        {
            Assert.Equal("a", await request);
        }
        else
        {
            Assert.True(await Assert.ThrowsAsync<MeshRequestException>(() => request) is { Failure: MeshRequestFailure.NodeDead, MayHaveBeenHandled: true });
        }
    }

    [Fact]
    public void Orleans_carries_the_roles_and_the_zone_of_a_member()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        var plain = new MemberInfo(new NodeId("a"), MemberState.Alive, 1, 0, "", default);
        MemberInfo[] members = [plain, plain with { Roles = ["web"], Zone = "west" }];

        Assert.Equal(members, serializer.Deserialize<MemberInfo[]>(serializer.SerializeToArray(members)));
        Assert.NotEqual(members[0], members[1]);
    }

    [Theory]
    [InlineData("eu 1", "web", "Chirps:Mesh:Zone")]
    [InlineData("", "web,cache", "Chirps:Mesh:Roles")]
    public async Task An_invalid_name_is_refused_with_its_key(string zone, string role, string key)
        => Assert.Equal(key, Assert.Single((await Assert.ThrowsAsync<MeshConfigurationException>(() => StartAsync("a", zone, role))).Problems).Key);

    private static async Task<string[]> NextAsync(IAsyncEnumerator<IReadOnlyList<MemberInfo>> lists)
    {
        Assert.True(await lists.MoveNextAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
        return [.. lists.Current.Select(static member => member.Id.Value)];
    }

    private async Task<IMesh> StartAsync(string name, string zone, params string[] roles)
    {
        var host = await _hosts.StartHostAsync(
            name,
            static services => services.AddChirpsConsensus(),
            options => (options.Mesh.Zone, options.Mesh.Roles, options.State.ReadyKey) = (zone, roles, "ready"));
        _owners[name] = host.Services.GetRequiredService<IOwners>();
        return host.Services.GetRequiredService<IMesh>();
    }
}

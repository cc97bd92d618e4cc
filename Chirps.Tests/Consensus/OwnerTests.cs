using System.Collections.Concurrent;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Consensus;

/// <summary>The owners of keys, and shards that are distributed over the nodes.</summary>
public sealed class OwnerTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public void When_a_node_leaves_only_its_keys_move_and_spread_evenly()
    {
        var before = View(5);
        var after = new OwnerView(before.Nodes.Skip(1));
        var keys = Enumerable.Range(0, 10_000).Select(static number => $"customer/{number}").ToArray();

        Assert.All(before.Nodes, node => Assert.InRange(keys.Count(key => before.OwnerOf(key) == node), 1_800, 2_200));
        Assert.All(keys, key => Assert.Equal(before.OwnersOf(key, 5).First(node => node != before.Nodes[0]), after.OwnerOf(key)));
        Assert.All(after.Nodes, node => Assert.InRange(keys.Count(key => before.OwnerOf(key) != node && after.OwnerOf(key) == node), 400, 600));
    }

    [Fact]
    public void Nodes_that_see_the_same_members_have_the_same_view()
    {
        Assert.Equal(View(5).Number, new OwnerView(View(5).Nodes.Reverse()).Number);
        Assert.NotEqual(View(5).Number, View(4).Number);
        Assert.Throws<InvalidOperationException>(() => new OwnerView([]).OwnerOf("key"));
    }

    [Fact]
    public async Task A_request_goes_to_the_next_owner_if_the_first_one_has_no_handler_for_the_topic()
    {
        var hosts = new[] { await _mesh.StartAsync("a"), await _mesh.StartAsync("b") };
        var owners = hosts[0].Services.GetRequiredService<IOwners>();
        await MeshFixture.Eventually("both are owners", () => owners.Current.Nodes.Count == 2);
        var answering = hosts[1].Services.GetRequiredService<IMesh>();
        using var responds = answering.Respond<string, string>("who", (_, _, _) => ValueTask.FromResult("b"));

        foreach (var key in new[] { "1", "2", "3", "4", "5" })
        {
            Assert.Equal("b", await owners.RequestAsync<string, string>(key, "?", "who", MeshFixture.WaitTimeout));
        }
    }

    [Fact]
    public async Task A_request_that_goes_to_several_members_is_serialized_once()
    {
        var hosts = new[] { await _mesh.StartAsync("a"), await _mesh.StartAsync("b") };
        var (owners, mesh) = (hosts[0].Services.GetRequiredService<IOwners>(), hosts[0].Services.GetRequiredService<IMesh>());
        await MeshFixture.Eventually("both are owners", () => owners.Current.Nodes.Count == 2);
        var second = hosts.Select(static host => host.Services.GetRequiredService<IMesh>()).Single(one => one.Self.Id != owners.Current.OwnerOf("key"));
        using var responds = second.Respond<int[], int>("sum", static (items, _, _) => ValueTask.FromResult(items.Sum()));
        var reads = 0;
        var request = Enumerable.Range(0, 1).Select(_ => ++reads);

        await owners.RequestAsync<IEnumerable<int>, int>("key", request, "sum", MeshFixture.WaitTimeout);
        await mesh.RequestAllAsync<IEnumerable<int>, int>("sum", request, MeshFixture.WaitTimeout).ToListAsync();

        Assert.Equal(2, reads);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Each_shard_runs_on_one_node_and_moves_when_that_node_stops()
    {
        const int Shards = 6;
        var running = new ConcurrentDictionary<int, string>();
        var hosts = new[] { await _mesh.StartAsync("a"), await _mesh.StartAsync("b") };
        using var stopping = new CancellationTokenSource();
        using var stoppingFirst = CancellationTokenSource.CreateLinkedTokenSource(stopping.Token);
        var first = ShareAsync(hosts[0], stoppingFirst.Token);
        var second = ShareAsync(hosts[1], stopping.Token);
        await MeshFixture.Eventually("both have shards, and all run", () => running.Count == Shards && running.Values.Distinct().Count() == 2);

        await stoppingFirst.CancelAsync();

        await MeshFixture.Eventually("all run on the other one", () => running.Count == Shards && running.Values.All(static node => node == "b"));
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);

        Task ShareAsync(IHost host, CancellationToken stop) => ConsensusMesh.Leases(host).ShareAsync("work", Shards, async (shard, lease, lost) =>
        {
            Assert.True(lease.IsHeld && running.TryAdd(shard, host.Services.GetRequiredService<IMesh>().Self.Id.Value), $"shard {shard} runs twice");
            await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            running.TryRemove(shard, out _);
        }, stop);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Work_that_is_canceled_by_itself_is_reported_and_can_be_started_again()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        using var stopping = new CancellationTokenSource();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => leases.ShareAsync("work", 2, static (shard, _, _) => throw new TaskCanceledException("a request has timed out"), stopping.Token).WaitAsync(MeshFixture.WaitTimeout));

        var running = new ConcurrentDictionary<int, bool>();
        Task WorkAsync(int shard, Lease lease, CancellationToken lost)
        {
            running[shard] = true;
            return Task.Delay(Timeout.Infinite, lost);
        }

        using var former = new CancellationTokenSource();
        var first = leases.ShareAsync("work", 2, WorkAsync, former.Token);
        await MeshFixture.Eventually("the shards run", () => running.Count == 2);
        await former.CancelAsync();
        running.Clear();
        var second = leases.ShareAsync("work", 2, WorkAsync, stopping.Token); // before the former call has ended
        await MeshFixture.Eventually("they run again", () => running.Count == 2);
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => second);
    }

    private static OwnerView View(int nodes) => new(Enumerable.Range(0, nodes).Select(static number => new NodeId($"node-{number}")));
}

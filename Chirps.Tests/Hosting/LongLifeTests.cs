using System.Collections.Concurrent;
using Chirps.Channels.Groups;
using Chirps.Engine.Membership;
using Chirps.Hosting.Page;
using Chirps.Node;
using Chirps.Node.Raft;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Hosting;

/// <summary>Counters pass their limits, and tables do not keep the names of nodes that are gone.</summary>
public sealed class LongLifeTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task A_consumer_continues_after_two_billion_turns()
    {
        var mesh = (await _hosts.StartAsync("a"))[0];
        var handled = new ConcurrentDictionary<int, bool>();
        using var subscription = mesh.Consume<int>("jobs", "workers", (job, _, _) =>
        {
            handled[job] = true;
            return default;
        });
        var consumer = PrivateField.Get<ConcurrentDictionary<GroupConsumer, bool>>(mesh, "_consumers").Keys.Single();
        PrivateField.Set(PrivateField.Get<object>(consumer, "_core"), "_turn", int.MaxValue - 1);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(job => mesh.PublishAsync("jobs", job).AsTask()));

        await MeshFixture.Eventually("all are handled", () => handled.Count == 20);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Tables_by_node_do_not_grow_while_nodes_come_and_go_under_new_names()
    {
        var host = await _hosts.StartHostAsync("a", configure: ForgetSoon);
        var (mesh, node, raft) = (Get<IMesh>(host), Get<MeshNode>(host), Get<IRaftTransport>(host));
        var page = new MeshPageSource(host.Services, TimeProvider.System, dashboard: false, tokenNeeded: false);
        using var group = raft.Open(1);

        foreach (var name in new[] { "b", "c", "d" })
        {
            var other = await _hosts.StartHostAsync(name, configure: ForgetSoon);
            using var listener = Get<IMesh>(other).AcceptStreams("s", static (_, _) => Task.CompletedTask);
            await MeshFixture.Eventually("it has joined", () => node.Membership.Count(MemberStatus.Alive) == 2 && Get<IMesh>(other).Members.Count == 2);
            group.Send(MemberId.Parse(name), [1]);
            await (await mesh.OpenStreamAsync(new NodeId(name), "s")).DisposeAsync();
            await other.StopAsync();
            await MeshFixture.Eventually("it is forgotten", async () => (await page.TakeSnapshotAsync([], default)).Members.Count == 1 && node.Streams.Connections == 0);
        }

        await page.TakeSnapshotAsync([], default);
        Assert.Equal((1, 1), (PrivateField.CountOf(PrivateField.Get<object>(raft, "_urgent"), "_queues"), PrivateField.CountOf(node.Streams, "_peers")));
        Assert.Equal((0, 0), (PrivateField.CountOf(page, "_links"), PrivateField.CountOf(page, "_traffic")));
    }

    private static void ForgetSoon(MeshOptions options) => options.Swim.TombstoneTime = TimeSpan.FromSeconds(1);

    private static T Get<T>(IHost host)
        where T : notnull => host.Services.GetRequiredService<T>();
}

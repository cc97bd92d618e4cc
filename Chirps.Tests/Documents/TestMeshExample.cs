using System.Collections.Concurrent;
using Chirps.Hosting;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Documents;

/// <summary>The package Chirps.Testing.Hosting, used as in a user's tests.</summary>
public sealed class TestMeshExample
{
    [Fact]
    public async Task A_test_mesh_runs_user_services_and_detects_a_death()
    {
        // <sample>
        await using var mesh = await TestMesh.StartAsync(3, (builder, i) => builder.Services.AddHostedService<KvNode>());

        mesh.Kill(2);
        await mesh.SeenAsync(0, 2, MemberState.Dead);
        await mesh.RestartAsync(2);   // with its data
        // </sample>
        await mesh.JoinedAsync();
        Assert.Equal("node-2", await mesh[0].RequestAsync<string, string>(mesh[1].Self.Id, "name", "kv"));
        Assert.IsType<KvNode>(mesh.Services(0).GetServices<IHostedService>().Last());
    }

    [Fact]
    public async Task Web_applications_call_each_other_and_a_killed_one_stops_its_services_and_its_endpoints()
    {
        // <sample>
        await using var mesh = await TestMesh.StartWebAsync(
            2,
            (builder, i) => builder.WebHost.ListenOnMesh("api"),
            (app, i) => app.MapGet("/name", (IMesh node) => node.Self.Id.Value));

        using var outside = mesh.CreateClient(1);                            // as a browser would
        using var inside = new HttpClient(mesh[0].CreateHandler("api"));     // as another node would
        // </sample>
        Assert.Equal("node-2", await outside.GetStringAsync(new Uri("/name", UriKind.Relative)));
        Assert.Equal("node-2", await inside.GetStringAsync(new Uri("http://node-2/name")));

        mesh.Kill(1);

        await MeshFixture.Eventually("its endpoints are gone", async () => await Record.ExceptionAsync(() => outside.GetAsync(new Uri("/name", UriKind.Relative))) is HttpRequestException);
        await mesh.RestartAsync(1);
        using var again = mesh.CreateClient(1);
        Assert.Equal("node-2", await again.GetStringAsync(new Uri("/name", UriKind.Relative)));
    }

    [Fact]
    public async Task The_background_services_of_a_killed_node_end()
    {
        await using var mesh = await TestMesh.StartAsync(1, static (builder, _) => builder.Services.AddHostedService<KvNode>());
        var service = mesh.Services(0).GetServices<IHostedService>().OfType<KvNode>().Single();

        mesh.Kill(0);

        await MeshFixture.Eventually("the service has ended", () => service.ExecuteTask!.IsCompleted);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Work_moves_away_from_an_isolated_node_and_durable_messages_arrive_after_a_partition()
    {
        await using var mesh = await TestMesh.StartAsync(3);
        var handled = new ConcurrentDictionary<int, string>();
        var consumers = Enumerable.Range(1, 2).Select(node => mesh[node].Consume<int>("jobs", "workers", (job, _, _) =>
        {
            handled[job] = mesh[node].Self.Id.Value;
            return default;
        })).ToArray();
        await MeshFixture.Eventually("both work", async () =>
        {
            // The first member may take all jobs before it knows of the other one.
            await PublishAsync(0);
            return handled.Count == 100 && handled.Values.Distinct().Count() == 2;
        });

        mesh.Partition(2);
        await mesh.SeenAsync(0, 2, MemberState.Dead);
        await PublishAsync(100);
        await MeshFixture.Eventually("the other one has its work", () => handled.Count == 200);
        Assert.All(Enumerable.Range(100, 100), job => Assert.Equal("node-2", handled[job]));

        mesh.Heal();
        await mesh.JoinedAsync();
        await MeshFixture.Eventually("it works again", async () =>
        {
            await PublishAsync(200);
            return handled.Where(static one => one.Key >= 200).Any(static one => one.Value == "node-3");
        });
        Array.ForEach(consumers, static consumer => consumer.Dispose());

        Task PublishAsync(int first) => Task.WhenAll(Enumerable.Range(first, 100).Select(job => mesh[0].PublishAsync("jobs", job).AsTask()));
    }

    private sealed class KvNode(IMesh mesh) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using var kv = mesh.Respond<string, string>("kv", (_, _, _) => ValueTask.FromResult(mesh.Self.Id.Value));
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

using Chirps.Iggy.Backend;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>A mesh starts its durable server when the first member needs one.</summary>
public sealed class FirstDurableUseTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.NoDurableServer)] // if the server starts late
    public async Task A_node_gets_a_server_although_the_member_that_first_asked_for_one_has_left()
    {
        var host = (await _hosts.StartAsync("host"))[0];
        var first = await _hosts.StartHostAsync("first", configure: static options => (options.Mesh.Seeds.Nodes, options.Backends.Iggy.Host) = ([], false));
        var firstMesh = first.Services.GetRequiredService<IMesh>();
        var second = (await _hosts.StartHostAsync("second", configure: options => options.Mesh.Seeds.Nodes = [firstMesh.Self.Address])).Services;
        var (mesh, backend) = (second.GetRequiredService<IMesh>(), second.GetRequiredService<IggyBackendFactory>().Backend!);
        _ = firstMesh.Consume<int>("jobs", "workers", static (_, _, _) => default);
        await MeshFixture.Eventually("the second node looks for a server", () => backend.IsOpen);
        await first.StopAsync();
        await MeshFixture.Eventually("the first node has left", () => mesh.Members.Any(static member => member.State == MemberState.Left));

        using var consumer = mesh.Consume<int>("jobs", "workers", static (_, _, _) => default);
        await second.GetRequiredService<MeshNode>().JoinAsync([host.Self.Address]);

        await MeshFixture.Eventually("the second node has a server", () => backend.Link.IsConnected);
    }

    /// <summary>It would make all members open their outbox too, and each would warn of the missing server after its next start.</summary>
    [Fact]
    public async Task An_empty_outbox_from_an_earlier_start_does_not_ask_for_a_server()
    {
        Directory.CreateDirectory(Path.Combine(_hosts.DataDirectory, "outbox", "idle"));

        var host = await _hosts.StartHostAsync("idle", configure: static options => options.Backends.Iggy.Host = false);

        var node = host.Services.GetRequiredService<MeshNode>();
        await MeshFixture.Eventually("the node has announced its use", () => node.ClusterState.Of(node.Membership.Self.Id)?.Find(ServerUser.Key) is not null);
        Assert.Equal(ServerUser.None, System.Text.Encoding.UTF8.GetString(node.ClusterState.Of(node.Membership.Self.Id)!.Find(ServerUser.Key)!.Value.Span));
    }
}

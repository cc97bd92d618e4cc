using Chirps.Iggy.Durable;
using Chirps.Testing;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

[Trait("Group", "waits")]
public sealed class LostHostTests
{
    [Fact]
    public async Task Durable_messages_are_queued_as_soon_as_the_mesh_considers_their_host_dead_and_stored_when_it_is_back()
    {
        await using var mesh = await TestMesh.StartAsync(2, options: MeshFixture.UseLongTimeouts);
        Assert.Equal(SendOutcome.Persisted, (await mesh[1].PublishAsync("orders", 1)).Outcome);

        mesh.Kill(0); // silently: no connection is closed
        await mesh.SeenAsync(1, 0, MemberState.Dead);

        Assert.False(mesh.Services(1).GetRequiredService<IDurableChannels>().Status.IsConnected);
        Assert.Equal(SendOutcome.Queued, (await mesh[1].PublishAsync("orders", 2)).Outcome);

        await mesh.RestartAsync(0);
        await MeshFixture.Eventually("the server is back", () => mesh.Services(1).GetRequiredService<IDurableChannels>().Status.IsConnected);
        var stored = new List<int>();
        await foreach (var order in mesh[1].ReplayAsync<int>("orders", new ReplayOptions { Follow = true, Limit = 2 }))
        {
            stored.Add(order.Value);
        }

        Assert.Equal([1, 2], stored);
    }
}

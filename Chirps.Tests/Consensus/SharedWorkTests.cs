using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Consensus;

/// <summary>What a node needs to take part in shared work.</summary>
public sealed class SharedWorkTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task Shards_run_with_a_serializer_that_knows_no_types_as_in_Native_AOT()
    {
        var serializer = new JsonMeshSerializer(new JsonSerializerOptions { TypeInfoResolver = JsonTypeInfoResolver.Combine() });
        _mesh.ConfigureServices = services => services.AddSingleton<IMeshSerializer>(serializer);
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));

        var sharing = leases.ShareAsync("orders", 1, static (_, _, _) => throw new IOException("the shard has run"), CancellationToken.None);

        await Assert.ThrowsAsync<IOException>(() => sharing.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    public async Task A_node_whose_key_values_are_full_throws_instead_of_running_no_shard()
    {
        var host = await _mesh.StartAsync("a");
        var mesh = host.Services.GetRequiredService<IMesh>();
        var key = 0;
        foreach (var bytes in (int[])[30_000, 1000, 1])
        {
            while (await mesh.SetStateAsync($"{key}", new byte[bytes]) == StateOutcome.Written)
            {
                key++;
            }
        }

        var sharing = ConsensusMesh.Leases(host).ShareAsync("orders", 4, static (_, _, _) => Task.CompletedTask, CancellationToken.None);

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => sharing.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Contains("Chirps:State:NodeBytesMax", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_name_that_is_too_long_is_refused_with_its_limit()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() => leases.ShareAsync(new string('x', 250), 4, static (_, _, _) => Task.CompletedTask, CancellationToken.None));

        Assert.Contains("249 bytes", refusal.Message, StringComparison.Ordinal);
    }
}

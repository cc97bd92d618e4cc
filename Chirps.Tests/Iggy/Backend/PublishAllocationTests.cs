using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Abstractions;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>Measures allocations of the whole process, so the server has its own, and no other test may run at the same time.</summary>
[Collection(nameof(Alone))]
[Trait("Group", TestGroups.Allocations)]
public sealed class PublishAllocationTests(ITestOutputHelper output)
{
    private const int Messages = 2048;

    /// <summary>What the client of NATS JetStream allocates for a publish.</summary>
    private const int BytesMax = 2600;

    [Fact]
    public async Task A_publish_of_256_bytes_allocates_little_alone_and_with_others()
    {
        await using var hosts = new MeshHosts();
        await using var server = await ServerProcess.StartAsync(Path.Combine(hosts.DataDirectory, "server"));
        var host = await hosts.StartHostAsync("a", configure: options => options.Backends.Iggy.Url = $"iggy://iggy:{ServerKit.Password}@{server.Endpoint}");
        var mesh = host.Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("messages are stored", async () => (await mesh.PublishAsync("orders", new byte[1])).Outcome == SendOutcome.Persisted);
        await MeanAsync(mesh, publishers: 64); // fills the pools

        var (alone, together) = (await MeanAsync(mesh, publishers: 1), await MeanAsync(mesh, publishers: 64));

        await host.StopAsync();
        output.WriteLine($"{alone} bytes one at a time, {together} with 64 publishers");
        Assert.InRange(alone, 0, BytesMax);
        Assert.InRange(together, 0, BytesMax);
    }

    /// <summary>Returns the bytes for each message, including the node's background work.</summary>
    private static async Task<long> MeanAsync(IMesh mesh, int publishers)
    {
        var payload = new byte[256];
        var before = GC.GetTotalAllocatedBytes(precise: true);
        await Task.WhenAll(Enumerable.Range(0, publishers).Select(_ => Task.Run(PublishAsync)));
        return (GC.GetTotalAllocatedBytes(precise: true) - before) / Messages;

        async Task PublishAsync()
        {
            for (var number = 0; number < Messages / publishers; number++)
            {
                await mesh.PublishAsync("orders", payload);
            }
        }
    }
}

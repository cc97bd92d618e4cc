using System.Net;
using Chirps.Grains;
using Chirps.Silo;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;

namespace Chirps.Tests.Released;

/// <summary>A silo of today's version in the Orleans cluster of a released one, as during an upgrade.</summary>
[Trait("Group", "releases")]
[NeedsReleasedPrograms]
[Expects(LogEvent.MemberOfFirstRelease)] // a member runs version 0.1.0
public sealed class ReleasedSiloTests
{
    [Fact]
    public async Task A_new_silo_describes_members_and_gets_their_events_beside_an_old_one()
    {
        await using var mesh = new MeshFixture();
        var primary = FreePort.Take();
        using var old = await SiloProcess.StartAsync(mesh.Directory, "old", "127.0.0.1:0", null, ReleasedVersion.Of("0.3").Program, $"--Chirps:Silo:SiloPort={primary}");
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleans(silo => silo
            .UseLocalhostClustering(FreePort.Take(), FreePort.Take(), new IPEndPoint(IPAddress.Loopback, primary), SiloHost.ServiceId, SiloHost.ClusterIdOf("chirps"))
            .AddChirps(mesh.Options("new", old.Mesh)));
        using var host = builder.Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IClusterClient>();
        var joined = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await client.GetStreamProvider(ChirpsStreams.Provider).GetStream<MembershipEvent>(ChirpsStreams.Membership)
            .SubscribeAsync((change, _) => Task.FromResult(change.Member.Id.Value == "third" && joined.TrySetResult()));

        await mesh.StartAsync(mesh.Options("third", old.Mesh));

        await joined.Task.WaitAsync(MeshFixture.WaitTimeout);
        foreach (var name in (string[])["old", "new", "third"])
        {
            await MeshFixture.Eventually($"the grain of {name} describes it", async () => await client.GetGrain<INodeGrain>(name).Info() is { State: MemberState.Alive });
        }

        Assert.Equal("new", (await client.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(new NodeId("new"))).Self()).Id.Value);
        await Assert.ThrowsAsync<NotSupportedException>(() => client.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(new NodeId("old"))).Self());
        await host.StopAsync();
    }
}

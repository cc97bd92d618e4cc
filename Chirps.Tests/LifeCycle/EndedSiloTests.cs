using System.Reflection;
using Chirps.Grains.OrleansInternals;
using Chirps.Tests.Cluster;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Storage;

namespace Chirps.Tests.LifeCycle;

/// <summary>After a failed start, a host disposes of its services without a stop. Its silo still has the calls that other silos have sent.</summary>
[Trait("Group", "waits")]
public sealed class EndedSiloTests
{
    [Theory]
    [InlineData(ChirpsStreams.Provider)]
    [InlineData(ChirpsStreams.DurableProvider)]
    [Expects("Microsoft.Extensions.Hosting", "Orleans.Runtime.Silo", "Orleans.Runtime.SiloLifecycleSubject")]
    [Expects("Orleans.Runtime.Messaging.MessageCenter.101540")] // the node still looks for subscribers while the test holds up the disposal
    [Expects("Orleans.Grain.InvokeException.100322", "Orleans.Runtime.InsideRuntimeClient.101531")] // the silo was never stopped, so its calls run into services that have ended
    public async Task The_subscriptions_of_a_stream_can_be_read_and_written_while_the_services_end(string provider)
    {
        await using var hosts = new MeshHosts();
        var host = hosts.Build("a", HostKind.Silo, static services => services
            .AddKeyedSingleton<IGrainStorage>("PubSubStore", static (services, _) => new PersistentStorage([], services.GetRequiredService<Serializer>()))
            .AddSingleton<IHostedService>(new App.Service(start: static _ => throw new InvalidOperationException("the release is faulty")))
            .AddSingleton<Ending>());
        await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());
        var store = host.Services.GetRequiredKeyedService<IGrainStorage>(provider);
        var ending = host.Services.GetRequiredService<Ending>(); // the last service to be resolved is the first to end
        var disposal = ((IAsyncDisposable)host).DisposeAsync().AsTask();
        await ending.Gate.ReachedAsync();

        try
        {
            var method = typeof(EndedSiloTests).GetMethod(nameof(WriteAndReadAsync), BindingFlags.NonPublic | BindingFlags.Static)!;
            var storing = (Task<bool>)method.MakeGenericMethod(OrleansTypes.Get(OrleansTypes.RendezvousState)).Invoke(null, [store, provider])!;
            Assert.True(await storing.WaitAsync(MeshFixture.WaitTimeout));
        }
        finally
        {
            ending.Gate.Open();
            await disposal;
        }
    }

    private static async Task<bool> WriteAndReadAsync<T>(IGrainStorage store, string provider)
        where T : new()
    {
        var grain = GrainId.Create("pubsubrendezvous", $"{provider}/orders/1");
        var (written, read) = (new GrainState<T>(new()), new GrainState<T>(new()));
        await store.ReadStateAsync("state", grain, written);
        await store.WriteStateAsync("state", grain, written);
        await store.ReadStateAsync("state", grain, read);
        return read.RecordExists;
    }

    private sealed class Ending : IAsyncDisposable
    {
        public Gate Gate { get; } = new();

        public ValueTask DisposeAsync() => new(Gate.PassAsync(CancellationToken.None));
    }
}

using Chirps.Iggy.Durable;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>A silo publishes while the node that hosts the store is away. Both durable providers have the same writer.</summary>
[Trait("Group", "waits")]
public sealed class PublisherWaitTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly string _seed = MeshFixture.ReservedAddress();
    private readonly MeshHosts _restarted = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _restarted.DisposeAsync();
        await _hosts.DisposeAsync();
    }

    [Fact]
    public async Task Publishers_wait_out_a_restart_in_order()
    {
        var (host, silo) = await StartAsync(MeshFixture.WaitTimeout);
        var stopping = StopAsync(host, silo);
        var writes = new List<Task>();
        await MeshFixture.Eventually("the host has stopped", () =>
        {
            writes.Add(PublishAsync(silo, writes.Count + 1));
            return stopping.IsCompleted;
        });
        writes.Add(PublishAsync(silo, writes.Count + 1));

        await StartHostAsync(_restarted);

        await Task.WhenAll([stopping, .. writes]);
        Assert.Equal(Enumerable.Range(0, writes.Count + 1), await StoredAsync(silo));
    }

    [Fact]
    public async Task A_publish_that_has_waited_in_vain_names_the_host_and_is_never_stored()
    {
        var (host, silo) = await StartAsync(TimeSpan.FromSeconds(12));
        await StopAsync(host, silo);

        var failure = await Assert.ThrowsAsync<DurablePublishException>(() => PublishAsync(silo, 1));
        await StartHostAsync(_restarted);
        await MeshFixture.Eventually("the store is back", () => IsConnected(silo));
        await PublishAsync(silo, 2);

        Assert.False(failure.MayHaveBeenStored);
        Assert.Contains("keeper", failure.Message, StringComparison.Ordinal);
        Assert.Equal([0, 2], await StoredAsync(silo));
    }

    private static bool IsConnected(IHost silo) => silo.Services.GetRequiredService<IDurableChannels>().Status.IsConnected;

    private static Task PublishAsync(IHost silo, int number) => silo.Services.GetRequiredKeyedService<IStreamProvider>(ChirpsStreams.DurableProvider)
        .GetStream<DurableEntry>(ChirpsStreams.Durable("orders")).OnNextAsync(new DurableEntry(System.Text.Encoding.UTF8.GetBytes($"{number}")));

    private static ValueTask<List<int>> StoredAsync(IHost silo) => silo.Services.GetRequiredService<IMesh>().ReplayAsync<int>("orders").Select(static message => message.Value).ToListAsync();

    private static async Task StopAsync(IHost host, IHost silo)
    {
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
        await MeshFixture.Eventually("the store is away", () => !IsConnected(silo));
    }

    private Task<IHost> StartHostAsync(MeshHosts hosts)
        => hosts.StartHostAsync("keeper", configure: options => (options.Mesh.ListenAddress, options.Mesh.DataDirectory) = (_seed, _hosts.DataDirectory));

    private async Task<(IHost Host, IHost Silo)> StartAsync(TimeSpan responseTimeout)
    {
        var host = await StartHostAsync(_hosts);
        await host.Services.GetRequiredService<IDurableChannels>().SetPartitionsAsync("orders", 1);
        var silo = _hosts.Build("silo", HostKind.Silo, services => services.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = responseTimeout));
        await silo.StartAsync();
        await PublishAsync(silo, 0);
        return (host, silo);
    }
}

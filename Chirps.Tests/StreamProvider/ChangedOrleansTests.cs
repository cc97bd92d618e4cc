using Chirps.Grains.OrleansInternals;
using Chirps.Tests.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;

namespace Chirps.Tests.StreamProvider;

/// <summary>A later Orleans may rename an internal method.</summary>
[Trait("Group", "waits")]
public sealed class ChangedOrleansTests
{
    [Fact]
    public async Task A_provider_that_needs_it_fails_at_the_start_and_names_the_supported_versions()
    {
        await using var hosts = new Hosting.MeshHosts();
        var services = hosts.Build("a", Hosting.HostKind.Silo, Rename).Services;

        var failure = Assert.Throws<NotSupportedException>(() => new Chirps.Grains.EventStream.EventChannel("events", services));

        Assert.Matches("provider 'events' needs StreamHandshakeToken.Renamed.*supports Orleans 10", failure.Message);
    }

    [Fact]
    [Expects(LogEvent.DurableProviderUnsupported)]
    public async Task Another_provider_of_the_silo_still_rewinds()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, after: static silo => Rename(silo.AddMemoryStreams("memory").Services), options: SiloCluster.WithoutDeaths);
        var client = cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>();
        var (stream, first, rewound) = (client.GetStreamProvider("memory").GetStream<int>("prices", "tea"), new Inbox<int>(), new Inbox<int>());
        await stream.SubscribeAsync(first);
        await stream.OnNextAsync(1);
        await first.AssertGetsAsync(1);

        await stream.SubscribeAsync(rewound, first.Tokens[0]);

        await rewound.AssertGetsAsync(1);
        var durable = client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        await Assert.ThrowsAsync<NotSupportedException>(() => durable.SubscribeAsync(new Inbox<DurableEntry>()));
    }

    private static void Rename(IServiceCollection services) => services.AddSingleton(static built
        => new OrleansStreams(built.GetRequiredService<IGrainFactory>(), built.GetRequiredService<GrainInterfaceTypeResolver>())
        {
            TokenOf = new(OrleansTypes.Find(OrleansTypes.Handshake), "Renamed"),
        });
}

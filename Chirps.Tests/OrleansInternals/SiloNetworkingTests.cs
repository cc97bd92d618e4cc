using System.Net;
using System.Net.NetworkInformation;
using Chirps.Engine.Membership;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Chirps.Tests.OrleansInternals;

/// <summary>Silos and a client that are connected over the mesh. Does not use Orleans' test host, which replaces the connections.</summary>
public sealed class SiloNetworkingTests : IAsyncLifetime
{
    private const string ClusterName = "networking";

    private readonly MeshFixture _mesh = new();
    private readonly List<IHost> _hosts = [];
    private readonly int _primary = FreePort.Take();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var host in Enumerable.Reverse(_hosts))
        {
            await host.StopAsync();
            host.Dispose();
        }

        await _mesh.DisposeAsync();
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Silos_and_clients_need_no_ports()
    {
        var gateway = FreePort.Take();
        var first = await StartSiloAsync("silo-1", _primary, gateway, static silo => silo.UseChirpsNetworking(static options => (options.CloseSiloPort, options.CloseGatewayPort) = (true, true)));
        var second = await StartSiloAsync(
            "silo-2",
            FreePort.Take(),
            FreePort.Take(),
            static silo => silo.UseChirpsNetworking(static options => (options.CloseSiloPort, options.CloseGatewayPort) = (true, true)));
        var client = await StartClientAsync(gateway);

        await CallAsync(first);
        await CallAsync(client);

        Assert.True(StreamsWith(first, "silo-2") > 0);
        Assert.True(StreamsWith(client, "silo-1") > 0);
        var ports = ListeningPorts();
        Assert.DoesNotContain(_primary, ports);
        Assert.DoesNotContain(gateway, ports);
        Assert.NotNull(second);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Silos_can_be_switched_to_the_mesh_one_by_one()
    {
        var first = await StartSiloAsync("silo-1", _primary, FreePort.Take(), static silo => silo.UseChirpsNetworking());
        var former = await StartSiloAsync("silo-2", FreePort.Take(), FreePort.Take());

        await CallAsync(first);
        await CallAsync(former);
        Assert.Equal(0, StreamsWith(first, "silo-2"));

        await former.StopAsync();
        var next = await StartSiloAsync("silo-3", FreePort.Take(), FreePort.Take(), static silo => silo.UseChirpsNetworking());
        await CallAsync(first);
        await CallAsync(next);
        Assert.True(StreamsWith(first, "silo-3") > 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Group", "waits")]
    public async Task Silos_that_listen_on_other_ports_than_they_advertise_use_the_mesh(bool closesSiloPort)
    {
        var (gateway, siloListens, gatewayListens) = (FreePort.Take(), FreePort.Take(), FreePort.Take());
        var first = await StartSiloAsync("silo-1", _primary, gateway, silo => InContainer(silo, siloListens, gatewayListens));
        await StartSiloAsync("silo-2", FreePort.Take(), FreePort.Take(), silo => InContainer(silo, FreePort.Take(), FreePort.Take()));
        var client = await StartClientAsync(gateway);

        await CallAsync(first);
        await CallAsync(client);

        Assert.True(StreamsWith(first, "silo-2") > 0);
        Assert.True(StreamsWith(client, "silo-1") > 0);
        var ports = ListeningPorts();
        Assert.Equal((!closesSiloPort, true), (ports.Contains(siloListens), ports.Contains(gatewayListens)));

        void InContainer(ISiloBuilder silo, int siloPort, int gatewayPort) => silo
            .UseChirpsNetworking(options => options.CloseSiloPort = closesSiloPort)
            .Configure<EndpointOptions>(options => (options.SiloListeningEndpoint, options.GatewayListeningEndpoint) = (new(IPAddress.Loopback, siloPort), new(IPAddress.Loopback, gatewayPort)));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_silo_that_is_reached_over_TCP_is_logged()
    {
        var log = new RecordingLogger();
        await StartSiloAsync("silo-1", _primary, FreePort.Take());

        var second = await StartSiloAsync(
            "silo-2",
            FreePort.Take(),
            FreePort.Take(),
            silo => silo.UseChirpsNetworking().ConfigureLogging(logging => logging.AddProvider(new SingleLoggerProvider(log))));
        await CallAsync(second);

        Assert.Single(log.At(LogLevel.Warning), text => text.StartsWith($"Orleans is connected to 127.0.0.1:{_primary} over TCP", StringComparison.Ordinal));
    }

    /// <summary>The keys of the factories are internal to Orleans, so another version may not have them.</summary>
    [Fact]
    public void A_version_of_Orleans_without_the_expected_factories_is_refused()
        => Assert.Throws<NotSupportedException>(static () => new EmptySilo().UseChirpsNetworking());

    /// <summary>Calls grains that are spread over all silos.</summary>
    private static async Task CallAsync(IHost host)
    {
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        var counts = await Task.WhenAll(Enumerable.Range(0, 40).Select(number => grains.GetGrain<ISpreadGrain>(number).CountCalls())).WaitAsync(MeshFixture.WaitTimeout);
        Assert.All(counts, static count => Assert.True(count > 0));
    }

    private static int StreamsWith(IHost host, string node) => host.Services.GetRequiredService<MeshNode>().Streams.CountWith(MemberId.Parse(node));

    private static HashSet<int> ListeningPorts() => [.. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(static one => one.Port)];

    private Task<IHost> StartClientAsync(int gateway)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddChirps(Options("client"));
        builder.UseOrleansClient(client => client.UseLocalhostClustering(gateway, ClusterName, ClusterName).UseChirpsNetworking());
        return StartAsync(builder);
    }

    private MeshOptions Options(string name) => _mesh.Options(name, [.. _hosts.Take(1).Select(static host => host.Services.GetRequiredService<MeshNode>().Membership.Self.Address.ToString())]);

    private Task<IHost> StartSiloAsync(string name, int port, int gateway, Action<ISiloBuilder>? configure = null)
    {
        var builder = Host.CreateApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(port, gateway, new IPEndPoint(IPAddress.Loopback, _primary), ClusterName, ClusterName);
            silo.AddChirps(Options(name));
            configure?.Invoke(silo);
        });
        return StartAsync(builder);
    }

    private async Task<IHost> StartAsync(HostApplicationBuilder builder)
    {
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync().WaitAsync(MeshFixture.WaitTimeout);
        return host;
    }

    private sealed class EmptySilo : ISiloBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public Microsoft.Extensions.Configuration.IConfiguration Configuration { get; } = new Microsoft.Extensions.Configuration.ConfigurationManager();
    }
}

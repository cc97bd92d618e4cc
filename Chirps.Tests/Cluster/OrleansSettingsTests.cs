using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Hosting.Configuration;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Messaging;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

/// <summary>Chirps as <c>ProviderType</c> in the section <c>Orleans</c>.</summary>
public sealed class OrleansSettingsTests : IDisposable
{
    private const string Clustering = "Orleans:Clustering:ProviderType=Chirps";
    private const string Streaming = "Orleans:Streaming:events:ProviderType=Chirps";

    private static readonly Dictionary<string, Action<HostApplicationBuilder, MeshOptions>> _calls = new()
    {
        ["on the silo"] = static (builder, options) => builder.UseOrleans(silo => silo.AddChirps(options)),
        ["on the services, after Orleans"] = static (builder, options) => builder.UseOrleans().Services.AddChirps(options),
        ["on the services, before Orleans"] = static (builder, options) =>
        {
            builder.Services.AddChirps(options);
            builder.UseOrleans();
        },
    };

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-settings-").FullName;
    private readonly (int Silo, int Gateway) _ports = (FreePort.Take(), FreePort.Take());
    private readonly WarningWatch _warnings = new();
    private readonly RecordingLogger _log = new();

    public static TheoryData<string> Calls => [.. _calls.Keys];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task Settings_alone_give_a_silo_and_a_client_their_cluster_and_their_streams()
    {
        using var silo = Builder(Clustering, Streaming, "Chirps:Backends:Iggy:SendTimeout=60s", "Chirps:Backends:Iggy:ClaimTimeout=12s").UseOrleans().Build();
        using var host = Builder(Clustering, Streaming, $"Orleans:Clustering:Gateways:0=127.0.0.1:{_ports.Gateway}").UseOrleansClient().Build();
        await silo.StartAsync();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IClusterClient>();
        var stream = client.GetStreamProvider("events").GetStream<int>("settings", "vase");
        var received = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var subscription = await stream.SubscribeAsync((bid, _) => Task.FromResult(received.TrySetResult(bid)));

        await stream.OnNextAsync(12);

        Assert.Equal(12, await received.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal("a", Assert.Single(await client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey).Members()).Id.Value);
        Assert.IsType<MeshMembershipTable>(silo.Services.GetRequiredService<IMembershipTable>());
        await subscription.UnsubscribeAsync();
        _warnings.BeginTeardown();
        await host.StopAsync();
        await silo.StopAsync();
    }

    [Theory]
    [MemberData(nameof(Calls))]
    [Trait("Group", "waits")]
    public void AddChirps_gives_its_options_to_the_one_node_of_the_settings(string call)
    {
        var (builder, options) = (Builder(Clustering, Streaming, "Chirps:Mesh:ListenAddress=not read"), new MeshOptions());
        (options.Mesh.ListenAddress, options.Mesh.DataDirectory) = ("127.0.0.1:0", _directory);

        _calls[call](builder, options);

        Assert.Throws<InvalidOperationException>(() => builder.Services.AddChirps(options));
        using var silo = builder.Build();
        Assert.Same(options, Assert.Single(silo.Services.GetServices<MeshOptions>()));
        Assert.Single(silo.Services.GetServices<MeshNodeService>());
        Assert.DoesNotContain(silo.Services.GetServices<IHostedService>(), static service => service is MeshNodeHostedService or ConfigurationReloader);
    }

    [Fact]
    public void Calls_in_code_add_their_options_to_those_of_the_settings()
    {
        var builder = Builder(Clustering, Streaming, "Orleans:Streaming:events:Retention=7d", "Orleans:Streaming:events:Retry:AttemptsMax=3");

        using var host = builder.UseOrleans(static silo => silo
            .AddChirps()
            .AddChirpsStreams("events", static options => options.Partitions = 2)
            .UseChirpsClustering(static options => options.Voters = ["a"])).Build();

        var streams = host.Services.GetRequiredService<IOptionsMonitor<ChirpsStreamProviderOptions>>().Get("events");
        Assert.Equal((2, TimeSpan.FromDays(7), 3), (streams.Partitions, streams.Retention, streams.Retry?.AttemptsMax));
        Assert.Equal(["a"], host.Services.GetRequiredService<ConsensusOptions>().Voters);
        Assert.Single(host.Services.GetServices<IHostedService>().OfType<ConfigurationReloader>());
    }

    [Theory]
    [InlineData("Orleans:Streaming:events:Partition")]
    [InlineData("Orleans:Streaming:events:Retention")]
    public void A_mistake_in_the_options_of_a_stream_provider_names_its_key(string key)
    {
        using var host = Builder(Streaming, $"{key}=7").UseOrleans().Build();

        var error = Assert.Throws<MeshConfigurationException>(() => host.Services.GetRequiredService<IOptionsMonitor<ChirpsStreamProviderOptions>>().Get("events"));

        Assert.Contains(key, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.ClusteringProviderReplaced, "Orleans")]
    [Trait("Group", "waits")]
    public async Task A_silo_says_that_Chirps_replaces_the_provider_of_its_settings()
    {
        await StartAndStopAsync(Builder("Orleans:Clustering:ProviderType=Development").UseOrleans(static silo => silo.AddChirps().UseChirpsClustering()));

        Assert.Single(_log.At(LogLevel.Warning), static line => line.Contains("uses the clustering provider Chirps,", StringComparison.Ordinal));
    }

    [Fact]
    [Expects(LogEvent.ClusteringProviderReplaced, "Orleans")]
    [Trait("Group", "waits")]
    public async Task A_silo_says_that_a_provider_in_code_replaces_Chirps()
    {
        await StartAndStopAsync(Builder(Clustering).UseOrleans(silo => silo.UseLocalhostClustering(_ports.Silo, _ports.Gateway)));

        Assert.Single(_log.At(LogLevel.Warning), static line => line.Contains("names Chirps, which is not used", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_takes_its_gateways_from_the_settings_or_from_code_and_names_the_key_if_it_has_none()
    {
        using var listed = Builder(Clustering, "Orleans:Clustering:Gateways=127.0.0.1:1, 127.0.0.1:2").UseOrleansClient().Build();
        using var coded = Builder(Clustering, Streaming).UseOrleansClient(static client => ChirpsClusteringExtensions.UseChirpsClustering(client, "127.0.0.1:3").AddChirpsStreams("events")).Build();
        using var lacking = Builder(Clustering).UseOrleansClient().Build();

        Assert.Equal([1, 2], (await Gateways(listed).GetGateways()).Select(static gateway => gateway.Port));
        Assert.Equal(3, Assert.Single(await Gateways(coded).GetGateways()).Port);
        Assert.StartsWith("Orleans:Clustering:Gateways", Assert.Throws<OrleansConfigurationException>(() => Gateways(lacking)).Message, StringComparison.Ordinal);

        static IGatewayListProvider Gateways(IHost host) => host.Services.GetRequiredService<IGatewayListProvider>();
    }

    [Fact]
    public void The_clustering_of_a_client_is_in_the_package_for_clients() => Assert.Same(typeof(IMeshGrain).Assembly, typeof(ChirpsClientClusteringExtensions).Assembly);

    private async Task StartAndStopAsync(HostApplicationBuilder builder)
    {
        using var silo = builder.Build();
        await silo.StartAsync();
        _warnings.BeginTeardown();
        await silo.StopAsync();
    }

    private HostApplicationBuilder Builder(params string[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddCommandLine(
        [
            "Chirps:Mesh:NodeId=a", "Chirps:Mesh:ListenAddress=127.0.0.1:0", $"Chirps:Mesh:DataDirectory={_directory}",
            "Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1", $"Orleans:Endpoints:SiloPort={_ports.Silo}", $"Orleans:Endpoints:GatewayPort={_ports.Gateway}",
            .. settings,
        ]);
        builder.Logging.AddProvider(new SingleLoggerProvider(_log));
        _warnings.Watch(builder.Services);
        return builder;
    }
}

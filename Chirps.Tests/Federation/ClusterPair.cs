using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.TestingHost;

namespace Chirps.Tests.Federation;

/// <summary>
/// Two Orleans clusters, <c>us</c> and <c>eu</c>, of two silos each, in one mesh. <c>eu</c> opens <see cref="IPrices"/> to <c>us</c> only, and <c>us</c> opens it to <c>asia</c> only.
/// </summary>
public sealed class ClusterPair : IAsyncLifetime, IAsyncDisposable
{
    /// <summary>Orleans' limit for messages in all silos.</summary>
    public const int MessageBytesMax = 8 << 20;

    private readonly MeshFixture _mesh = new();
    private readonly Dictionary<string, InProcessTestCluster> _clusters = [];
    private readonly List<InProcessTestCluster> _started = [];

    /// <summary>The address of a node of the mesh; by default, a node that is started with the clusters.</summary>
    public string Seed { get; set; } = "";

    /// <summary>The folder with the development certificates; by default, a folder of the fixture.</summary>
    public string? DataDirectory { get; init; }

    /// <summary>Additional configuration of every silo. Set it before the start.</summary>
    public Action<ISiloBuilder>? Configure { get; init; }

    public InProcessTestCluster Us => _clusters["us"];

    public InProcessTestCluster Eu => _clusters["eu"];

    /// <summary>The grains of <c>eu</c>, called from <c>us</c>.</summary>
    public IGrainFactory EuFromUs => ClustersOf(Us)["eu"];

    public static IClusters ClustersOf(InProcessTestCluster cluster, int silo = 0) => cluster.Silos[silo].ServiceProvider.GetRequiredService<IClusters>();

    public static MeshNode NodeOf(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<MeshNode>();

    public Task InitializeAsync() => StartPairAsync();

    /// <summary>Starts both clusters.</summary>
    /// <param name="configure">Opens additional interfaces of both clusters.</param>
    public async Task StartPairAsync(Action<ChirpsClustersOptions>? configure = null)
    {
        if (Seed.Length == 0)
        {
            var outside = await _mesh.StartAsync(_mesh.Options("outside"));
            _ = await outside.SetStateAsync("zone", "north"u8.ToArray()); // nodes of real programs have key-values too
            Seed = outside.Membership.Self.Address.ToString();
        }

        await StartAsync("us", "us", clusters => Also(clusters.Open<IPrices>("asia"), configure));
        await StartAsync("eu", "eu", clusters => Also(clusters.Open<IPrices>("us"), configure));
        await KnowAsync(Us, "eu", 2);
        await KnowAsync(Eu, "us", 2);
    }

    /// <summary>Starts a cluster.</summary>
    /// <param name="key">The prefix for the names of its nodes.</param>
    /// <param name="name">The name of the cluster.</param>
    /// <param name="configure">Opens interfaces.</param>
    /// <param name="silos">The number of silos.</param>
    public async Task<InProcessTestCluster> StartAsync(string key, string name, Action<ChirpsClustersOptions>? configure = null, int silos = 2)
    {
        var builder = new InProcessTestClusterBuilder((short)silos);
        builder.Options.ClusterId = name;
        builder.Options.ConfigureFileLogging = false;
        builder.ConfigureSilo((silo, orleans) =>
        {
            orleans.AddChirps(Options($"{key}-{silo.SiloName.Split('_')[^1]}")).AddChirpsClusters(clusters =>
            {
                clusters.Open<IStall>().Open(typeof(IShelf<>)).Open(typeof(ICatalog<,>));
                configure?.Invoke(clusters);
            });
            orleans.Configure<SiloMessagingOptions>(static messages => messages.MaxMessageBodySize = MessageBytesMax);
            _mesh.Warnings.Watch(orleans.Services);
            Configure?.Invoke(orleans);
        });
        builder.ConfigureClientHost(host => host.Services.AddChirps(Options(_clusters.ContainsKey(key) ? $"{key}-client-{_started.Count}" : $"{key}-client")));
        builder.ConfigureClientHost(host => _mesh.Warnings.Watch(host.Services));
        builder.ConfigureClient(static client => client.AddChirpsClusters());
        var cluster = builder.Build();
        _started.Add(cluster);
        await cluster.DeployAsync();
        return _clusters[key] = cluster;
    }

    /// <summary>Waits until all silos of a cluster know the given number of live nodes of another one.</summary>
    public static Task KnowAsync(InProcessTestCluster cluster, string name, int nodes)
        => MeshFixture.Eventually(
            $"{nodes} nodes of {name} are known",
            () => cluster.Silos.All(silo => silo.ServiceProvider.GetRequiredService<IClusters>().Known.FirstOrDefault(one => one.Name == name)?.Nodes.Count == nodes));

    /// <summary>Kills a silo, which does not leave the mesh first.</summary>
    public static async Task KillAsync(InProcessTestCluster cluster, InProcessSiloHandle silo)
    {
        await NodeOf(silo).DisposeAsync();
        await cluster.KillSiloAsync(silo);
    }

    public async Task DisposeAsync()
    {
        _mesh.Warnings.BeginTeardown();
        foreach (var cluster in _started)
        {
            await cluster.StopAllSilosAsync();
            await cluster.DisposeAsync();
        }

        await _mesh.DisposeAsync();
    }

    private MeshOptions Options(string name)
    {
        var options = _mesh.Options(name, Seed);
        options.Mesh.DataDirectory = DataDirectory ?? options.Mesh.DataDirectory;
        return options;
    }

    private static void Also(ChirpsClustersOptions options, Action<ChirpsClustersOptions>? configure) => configure?.Invoke(options);

    async ValueTask IAsyncDisposable.DisposeAsync() => await DisposeAsync();
}

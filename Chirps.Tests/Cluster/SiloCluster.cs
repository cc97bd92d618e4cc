using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Grains;
using Chirps.Grains.Cluster;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>One Orleans cluster of several silos, each with a mesh node on loopback, and one node outside of it.</summary>
internal sealed class SiloCluster : IAsyncDisposable
{
    private readonly MeshFixture _mesh = new();
    private readonly InProcessTestCluster _cluster;
    private readonly Action<ISiloBuilder>? _after;
    private readonly HashSet<InProcessSiloHandle> _bare = [];
    private Action<ISiloBuilder>? _nextBare;
    private string _seed = "";

    private SiloCluster(int silos, Action<ISiloBuilder>? before, Action<ISiloBuilder>? after, Action<MeshOptions>? configure)
    {
        var builder = new InProcessTestClusterBuilder((short)silos);
        _after = after;
        builder.ConfigureSilo((silo, orleans) =>
        {
            _mesh.Warnings.Watch(orleans.Services);
            if (_nextBare is not null)
            {
                _nextBare(orleans);
                return;
            }

            before?.Invoke(orleans);
            var options = _mesh.Options(silo.SiloName.ToLowerInvariant().Replace('_', '-'), _seed);
            configure?.Invoke(options);
            orleans.AddChirps(options);
            _after?.Invoke(orleans);
        });
        builder.ConfigureClient(static client => client.AddChirpsStreams());
        _cluster = builder.Build();
    }

    /// <summary>A node outside of Orleans.</summary>
    public MeshNode Outside { get; private set; } = null!;

    /// <summary>The silos with a node.</summary>
    public InProcessSiloHandle[] Silos => [.. _cluster.Silos.Where(silo => !_bare.Contains(silo))];

    public IClusterClient Client => _cluster.Client;

    /// <param name="silos">The number of silos.</param>
    /// <param name="before">Configures each silo before <c>AddChirps</c>.</param>
    /// <param name="after">Configures each silo after it.</param>
    /// <param name="options">Changes the options of all nodes.</param>
    /// <param name="isDurable">Whether the outside node hosts the server of durable messages.</param>
    public static async Task<SiloCluster> StartAsync(
        int silos = 3,
        Action<ISiloBuilder>? before = null,
        Action<ISiloBuilder>? after = null,
        Action<MeshOptions>? options = null,
        bool isDurable = false)
    {
        var cluster = new SiloCluster(silos, before, after, options);
        var outside = cluster._mesh.Options("outside");
        options?.Invoke(outside);
        var storing = isDurable ? new IggyBackendFactory(cluster._mesh.Loggers, TimeProvider.System) : null;
        cluster.Outside = await cluster._mesh.StartAsync(outside, storing);
        cluster._seed = cluster.Outside.Membership.Self.Address.ToString();
        await cluster._cluster.DeployAsync();
        await cluster.AgreeAsync();

        // Until a silo has the subscriptions of all others, it accepts every topic.
        await MeshFixture.Eventually("the silos know all subscriptions", () => cluster.Silos.All(static silo
            => silo.ServiceProvider.GetRequiredService<ClusterLink>().Loaded.IsCompleted && !View(silo).HasUnresponsive));
        return cluster;
    }

    /// <summary>Keeps slow nodes from being declared dead, which would change the observer. For tests in which no node crashes.</summary>
    public static void WithoutDeaths(MeshOptions options) => options.Swim.SuspicionMin = TimeSpan.FromMinutes(1);

    public static MeshNode Node(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<MeshNode>();

    public static ClusterView View(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<ClusterView>();

    public static NodeId IdOf(InProcessSiloHandle silo) => View(silo).Self.Node;

    public static IGrainFactory Grains(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<IGrainFactory>();

    public async Task<InProcessSiloHandle> AddAsync()
    {
        var added = await StartSiloAsync();
        await AgreeAsync();
        return added;
    }

    /// <summary>Starts a silo, and returns as soon as its host has started.</summary>
    public Task<InProcessSiloHandle> StartSiloAsync() => _cluster.StartAdditionalSiloAsync();

    /// <summary>Starts a silo without a node.</summary>
    public async Task<InProcessSiloHandle> AddBareAsync(Action<ISiloBuilder> configure)
    {
        _nextBare = configure;
        var added = await _cluster.StartAdditionalSiloAsync();
        _nextBare = null;
        _ = _bare.Add(added);
        return added;
    }

    public async Task StopAsync(InProcessSiloHandle silo)
    {
        await _cluster.StopSiloAsync(silo);
        await AgreeAsync();
    }

    /// <summary>Kills a silo without a graceful shutdown; its node first.</summary>
    public async Task KillAsync(InProcessSiloHandle silo)
    {
        await Node(silo).DisposeAsync();
        await _cluster.KillSiloAsync(silo);
    }

    /// <summary>Waits until all silos and nodes know each other and follow one observer.</summary>
    public Task AgreeAsync() => MeshFixture.Eventually("the silos agree", () =>
    {
        var silos = Silos;
        var views = silos.Select(View).ToArray();
        return Outside.Membership.Count(MemberStatus.Alive) == silos.Length + 1
            && silos.All(silo => Node(silo).Membership.Count(MemberStatus.Alive) == silos.Length + 1)
            && views.All(view => view.Order.Count == silos.Length && view.Order[0] == views[0].Order[0] && view.Term == views[0].Term);
    });

    /// <summary>Subscribes from the client.</summary>
    public Task<Heard<T>> SubscribeAsync<T>(StreamId stream) => SubscribeAsync<T>(Client, stream);

    /// <summary>Subscribes from code in a silo that is not a grain.</summary>
    public static Task<Heard<T>> SubscribeAsync<T>(InProcessSiloHandle silo, StreamId stream) => SubscribeAsync<T>(silo.ServiceProvider.GetRequiredService<IClusterClient>(), stream);

    public static async Task<Heard<T>> SubscribeAsync<T>(IClusterClient client, StreamId stream, Func<T, Task>? handle = null)
    {
        var items = new ConcurrentQueue<T>();
        var subscription = await client.GetStreamProvider(ChirpsStreams.Provider).GetStream<T>(stream).SubscribeAsync((item, _) =>
        {
            items.Enqueue(item);
            return handle?.Invoke(item) ?? Task.CompletedTask;
        });
        return new Heard<T>(items, subscription);
    }

    public async ValueTask DisposeAsync()
    {
        _mesh.Warnings.BeginTeardown();
        await _cluster.StopAllSilosAsync();
        await _cluster.DisposeAsync();
        await _mesh.DisposeAsync();
    }

    /// <summary>The items that a subscription has received.</summary>
    public sealed record Heard<T>(ConcurrentQueue<T> Items, StreamSubscriptionHandle<T> Handle)
    {
        public Task Until(string what, Func<T[], bool> condition) => MeshFixture.Eventually(what, () => condition([.. Items]));
    }
}

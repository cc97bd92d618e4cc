using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Grains;
using Chirps.Grains.Cluster;
using Chirps.Grains.Failover;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Tests.Cluster;

/// <summary>An Orleans cluster that learns of dead silos from the mesh.</summary>
public sealed class SiloFailoverTests
{
    private readonly RecordingLogger _log = new();

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_silo_that_is_only_unreachable_over_the_mesh_stays_alive()
    {
        await using var cluster = await StartAsync();
        var cut = cluster.Silos[2];

        await SiloCluster.Node(cut).DisposeAsync();

        await MeshFixture.Eventually(
            "it is spared",
            () => _log.At(LogLevel.Warning).Any(text => text.StartsWith($"The mesh considers silo {cut.SiloAddress} dead, but it answers", StringComparison.Ordinal)));
        Assert.All(cluster.Silos, silo => Assert.Equal(SiloStatus.Active, StatusOf(silo, cut.SiloAddress)));
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_silo_that_was_declared_dead_while_it_was_frozen_learns_it_when_it_is_back_in_the_mesh()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 1, options: SiloCluster.WithoutDeaths, after: static silo => PrepareForDeath(silo.UseChirpsFailover()));
        var silo = cluster.Silos[0];
        using var freeze = new ThreadHold();
        Assert.True(SiloCluster.Node(silo).Loop.TryPost((_, _) => freeze.Hold()));
        await freeze.Held;
        await MeshFixture.Eventually("it is suspected", () => cluster.Outside.Membership.Count(MemberStatus.Suspect) == 1);

        await MarkDeadAsync(silo);
        var orleans = silo.ServiceProvider.GetRequiredService<IClusterMembershipService>();
        Assert.Equal(SiloStatus.Active, orleans.CurrentSnapshot.GetSiloStatus(silo.SiloAddress));
        freeze.Release();

        await MeshFixture.Eventually("it knows that it is dead", () => orleans.CurrentSnapshot.GetSiloStatus(silo.SiloAddress) == SiloStatus.Dead);
    }

    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task A_silo_that_does_not_know_yet_that_it_is_dead_cannot_change_the_subscriptions_of_others()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 2, options: SiloCluster.WithoutDeaths, after: PrepareForDeath);
        var (live, dead) = (cluster.Silos[0], cluster.Silos[1]);
        await MarkDeadAsync(dead);
        await live.ServiceProvider.GetRequiredService<IClusterMembershipService>().Refresh();
        Assert.Equal(SiloStatus.Dead, StatusOf(live, dead.SiloAddress));
        var entry = new SubscriptionEntry($"{ChirpsStreams.DurableProvider}/durable/orders", long.MaxValue, Consumers: 1, State: null);

        await dead.ServiceProvider.GetRequiredService<ClusterLink>().PublishAsync(entry);

        Assert.Null(live.ServiceProvider.GetRequiredService<SubscriptionTable>().Find(entry.Key));
        await cluster.KillAsync(dead);
    }

    [Fact]
    public async Task A_closed_port_refuses_connections_and_a_frozen_listener_does_not()
    {
        using var bound = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = (IPEndPoint)bound.LocalEndPoint!;
        using var limit = new CancellationTokenSource();

        Assert.True(await SiloProbe.IsRefusedAsync(address, limit.Token));
        bound.Listen();
        var refused = SiloProbe.IsRefusedAsync(address, limit.Token);
        using var taken = await bound.AcceptAsync();
        await limit.CancelAsync();

        Assert.False(await refused);
    }

    [Fact]
    public void A_timeout_of_zero_is_refused()
    {
        var silo = new SiloBuilder();

        silo.UseChirpsFailover(static options => options.Patience = TimeSpan.Zero);

        using var services = silo.Services.BuildServiceProvider();
        Assert.Contains("Patience", Assert.Throws<OptionsValidationException>(() => services.GetRequiredService<IOptions<ChirpsFailoverOptions>>().Value).Message, StringComparison.Ordinal);
    }

    /// <summary>Silos of the test host have no ports, so only missing answers count.</summary>
    private Task<SiloCluster> StartAsync() => SiloCluster.StartAsync(after: silo =>
    {
        silo.UseChirpsFailover(static options => options.UnresponsiveTimeout = MeshFixture.WaitTimeout);
        silo.Services.AddSingleton<ILogger<SiloFailover>>(new Recorded(_log));
    });

    /// <summary>The silo reads its table rarely, and does not end the process when it learns that it is dead. The test host of Orleans 10.2 would let it.</summary>
    private static void PrepareForDeath(ISiloBuilder silo)
    {
        var rarely = TimeSpan.FromHours(1);
        silo.Configure<ClusterMembershipOptions>(options => (options.TableRefreshTimeout, options.IAmAliveTablePublishTimeout) = (rarely, rarely));
        silo.Services.AddSingleton<IFatalErrorHandler, Consensus.FatalErrorRecorder>();
    }

    /// <summary>Changes only the table, so no silo is told.</summary>
    private static async Task MarkDeadAsync(Orleans.TestingHost.InProcessSiloHandle silo)
    {
        var table = silo.ServiceProvider.GetRequiredService<IMembershipTable>();
        var read = await table.ReadRowAsync(silo.SiloAddress);
        var (row, etag) = Assert.Single(read.Members);
        Assert.True(
            await table.UpdateRowAsync(new MembershipEntry { SiloAddress = row.SiloAddress, SiloName = row.SiloName, HostName = row.HostName, Status = SiloStatus.Dead }, etag, read.Version.Next()));
    }

    private static SiloStatus StatusOf(Orleans.TestingHost.InProcessSiloHandle silo, SiloAddress other)
        => silo.ServiceProvider.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(other);

    private sealed class SiloBuilder : ISiloBuilder
    {
        public IServiceCollection Services { get; } = new ServiceCollection();

        public Microsoft.Extensions.Configuration.IConfiguration Configuration { get; } = new Microsoft.Extensions.Configuration.ConfigurationManager();
    }

    private sealed class Recorded(ILogger log) : ILogger<SiloFailover>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => log.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
            => log.Log(logLevel, eventId, state, exception, formatter);
    }
}

using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Chirps.Grains;
using Chirps.Grains.Failover;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Failover;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Tests.Cluster;

/// <summary>An Orleans cluster that learns of dead silos from the mesh.</summary>
public sealed class SiloFailoverTests
{
    private readonly RecordingLogger _log = new();

    /// <summary>Uses real processes, because a killed silo of the test host reports its own death.</summary>
    [Fact]
    public async Task A_killed_silo_is_dead_in_Orleans_because_the_mesh_says_so()
    {
        var directory = Directory.CreateTempSubdirectory("chirps-failover-");
        await using (var cluster = new DemoCluster(directory.FullName, ["--Demo:UseChirps=true"]))
        {
            await cluster.StartAsync(CancellationToken.None);
            var deaths = new ConcurrentQueue<string>();
            using var listener = Listen(cluster.Services.GetRequiredService<IMeterFactory>(), deaths);

            _ = await cluster.KillAsync(CancellationToken.None);

            // Usually the silo in this process reports the death. Another one does if this process was paused.
            await MeshFixture.Eventually("the death is counted or logged", () => !deaths.IsEmpty
                || directory.EnumerateFiles("*.log").Any(static log => File.ReadAllText(log.FullName).Contains("the evidence is its Refusal", StringComparison.Ordinal)));
            Assert.True(deaths.ToArray() is [] or ["refusal"], string.Join(", ", deaths));
        }

        directory.Delete(recursive: true);
    }

    /// <summary>Its port cannot prove the death. The grains answer again when the call returns.</summary>
    [Fact]
    public async Task The_grains_of_a_killed_silo_without_a_port_move_to_others()
    {
        var directory = Directory.CreateTempSubdirectory("chirps-failover-");
        await using (var cluster = new DemoCluster(directory.FullName, ["--Demo:UseChirps=true", "--Demo:CloseSiloPort=true"]))
        {
            await cluster.StartAsync(CancellationToken.None);

            var loss = await cluster.KillAsync(CancellationToken.None);

            Assert.True(loss.Known > TimeSpan.Zero);
        }

        directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_silo_that_is_only_unreachable_over_the_mesh_stays_alive()
    {
        await using var cluster = await StartAsync();
        var cut = cluster.Silos[2];

        await SiloCluster.Node(cut).DisposeAsync();

        await MeshFixture.Eventually("it is spared", () => _log.At(LogLevel.Warning).Any(text => text.StartsWith($"The mesh considers silo {cut.SiloAddress} dead, but it answers", StringComparison.Ordinal)));
        Assert.All(cluster.Silos, silo => Assert.Equal(SiloStatus.Active, StatusOf(silo, cut.SiloAddress)));
    }

    [Fact]
    public async Task A_closed_port_refuses_connections_and_a_frozen_listener_does_not()
    {
        using var bound = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        bound.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = (IPEndPoint)bound.LocalEndPoint!;
        using var limit = new CancellationTokenSource();

        Assert.True(await SiloQuestion.IsRefusedAsync(address, limit.Token));
        bound.Listen();
        var refused = SiloQuestion.IsRefusedAsync(address, limit.Token);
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
        silo.UseChirpsFailover(static options => options.Patience = MeshFixture.Patience);
        silo.Services.AddSingleton<ILogger<SiloFailover>>(new Recorded(_log));
    });

    private static MeterListener Listen(IMeterFactory meters, ConcurrentQueue<string> deaths)
    {
        var listener = new MeterListener
        {
            InstrumentPublished = (published, self) =>
            {
                if (published.Name == "chirps.failover.deaths" && published.Meter.Scope == meters)
                {
                    self.EnableMeasurementEvents(published);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => deaths.Enqueue($"{tags[0].Value}"));
        listener.Start();
        return listener;
    }

    private static SiloStatus StatusOf(Orleans.TestingHost.InProcessSiloHandle silo, SiloAddress other) => silo.ServiceProvider.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.GetSiloStatus(other);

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

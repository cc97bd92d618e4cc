using Chirps.Tests.Consensus;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;

namespace Chirps.Tests.OrleansInternals;

/// <summary>Silos with <c>UseChirpsClustering</c> that end without a complete start, or without their voters. The versions of Orleans differ in what they do then.</summary>
[Expects(LogEvent.LeaseLost)] // a starting silo holds a lease of half a second, and JIT compilation can pause it for longer
[Trait("Group", "waits")]
public sealed class SiloEndTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new() { AreSilos = true, Seeds = "a", NamedVoters = "a" };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    /// <summary>Orleans' stream providers and reminders learn from such a notification that they must take over the silo's share.</summary>
    [Fact]
    [Expects(LogEvent.MembershipTableNotStored, LogEvent.SiloStatusNotStored, "Orleans", "Polly")]
    public async Task The_end_of_a_silo_that_could_not_store_it_is_noticed_later()
    {
        _mesh.AreSilos = false;
        await _mesh.StartAsync("a");
        _mesh.AreSilos = true;
        await _mesh.StartAsync("b");
        await _mesh.StartAsync("c");
        var silo = _mesh.Get<ILocalSiloDetails>('c').SiloAddress;
        var listener = new EndListener(silo);
        _mesh.Get<ISiloStatusOracle>('b').SubscribeToSiloStatusEvents(listener);
        await _mesh.StopAsync("a");
        await _mesh.StopAsync("c");

        _mesh.AreSilos = false;
        await _mesh.StartAsync("a");
        await _mesh.Get<IClusterMembershipService>('b').TryKill(silo);

        await listener.Ended.Task.WaitAsync(MeshFixture.WaitTimeout);
    }

    /// <summary>The host then disposes of its services without a stop. A service that needs the mesh in its constructor changes the order in which they end.</summary>
    [Theory]
    [InlineData(ServiceLifecycleStage.ApplicationServices, false)] // a storage provider
    [InlineData(ServiceLifecycleStage.BecomeActive, false)]
    [InlineData(ServiceLifecycleStage.Active, false)] // a startup task
    [InlineData(ServiceLifecycleStage.Active, true)]
    [Expects("Orleans", "Polly", "Microsoft.Extensions.Hosting")]
    public async Task A_silo_whose_start_fails_ends_and_is_not_left_active(int stage, bool isMeshResolvedFirst)
    {
        await _mesh.StartAsync("a");
        _mesh.ConfigureServices = services =>
        {
            services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(new FailingStage(stage));
            if (isMeshResolvedFirst)
            {
                services.Insert(0, ServiceDescriptor.Singleton<IHostedService, MeshUser>());
            }
        };
        await Assert.ThrowsAsync<InvalidDataException>(() => _mesh.StartAsync("b"));

        await _mesh.DisposeHostsAsync("b");

        Assert.Equal(1, await CountActiveAsync());
        _mesh.ConfigureServices = null;
        await _mesh.StartAsync("b");
        Assert.Equal(2, await CountActiveAsync());
    }

    /// <summary>Streams that were not told to stop would use up the whole shutdown time. So would a wait for an event that they no longer deliver.</summary>
    [Fact]
    [Expects(LogEvent.StreamsNotDrained, "Orleans", "Microsoft.Extensions.Hosting")]
    public async Task A_silo_whose_startup_task_has_failed_stops_in_time()
    {
        _mesh.ConfigureServices = static services => services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(new FailingStage(ServiceLifecycleStage.Active));
        await Assert.ThrowsAsync<InvalidDataException>(() => _mesh.StartAsync("a"));
        var delivered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _mesh.Get<Chirps.Grains.StreamStop>('a').Add(stopped.SetResult);
        await _mesh.Get<IClusterClient>('a').GetStreamProvider(ChirpsStreams.Provider).GetStream<MeshMessage>(ChirpsStreams.Messages("orders"))
            .SubscribeAsync((_, _) =>
            {
                delivered.TrySetResult();
                return stopped.Task;
            });
        await _mesh.Get<IMesh>('a').SendToAsync(new NodeId("a"), 1, MessageProfile.Control, "orders");
        await delivered.Task.WaitAsync(MeshFixture.WaitTimeout);

        await _mesh.StopAsync("a");

        Assert.DoesNotContain(_mesh.Log, static entry => entry.Contains($"[{LogEvent.StopOverdue}]", StringComparison.Ordinal));
    }

    private async Task<int> CountActiveAsync() => (await _mesh.Get<IGrainFactory>('a').GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count;

    private sealed class MeshUser(IMesh mesh) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => mesh.SetStateAsync("role", "shop", null, stoppingToken);
    }

    private sealed class EndListener(SiloAddress silo) : ISiloStatusListener
    {
        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void SiloStatusChangeNotification(SiloAddress updatedSilo, SiloStatus status)
        {
            if (updatedSilo.Equals(silo) && status.IsTerminating())
            {
                Ended.TrySetResult();
            }
        }
    }

    private sealed class FailingStage(int stage) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<FailingStage>(stage, static _ => Task.FromException(new InvalidDataException("the release is faulty")));
    }
}

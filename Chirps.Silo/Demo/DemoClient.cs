using System.Collections.Concurrent;
using Chirps.Grains;
using Orleans.Streams;

namespace Chirps.Silo.Demo;

/// <summary>An Orleans client in the demo's own process, outside the silos. It uses only what <c>Chirps.Interfaces</c> offers.</summary>
internal sealed class DemoClient : IAsyncDisposable
{
    private readonly IHost _host;
    private readonly NodeId _node;
    private readonly ConcurrentQueue<MembershipEvent> _events = new();
    private StreamSubscriptionHandle<MembershipEvent>? _subscription;

    /// <param name="silo">The silo whose gateway the client uses.</param>
    public DemoClient(DemoNode silo)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<IHostLifetime, NoSignals>();
        builder.UseOrleansClient(client => client.UseLocalhostClustering(silo.GatewayPort, SiloHost.ServiceId, SiloHost.ClusterIdOf(DemoRun.Cluster)).AddChirpsStreams());
        (_host, _node) = (builder.Build(), new NodeId(silo.Name));
    }

    private IClusterClient Cluster => _host.Services.GetRequiredService<IClusterClient>();

    /// <summary>Connects, and subscribes to the membership stream.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _host.StartAsync(cancellationToken);
        _subscription = await Cluster.GetStreamProvider(ChirpsStreams.Provider).GetStream<MembershipEvent>(ChirpsStreams.Membership).SubscribeAsync((change, _) =>
        {
            _events.Enqueue(change);
            return Task.CompletedTask;
        });
    }

    /// <summary>Sends a message through the node of its silo.</summary>
    public Task<SendReceipt> SendAsync(DemoNode target, string topic, CancellationToken cancellationToken)
        => Cluster.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(_node)).SendTo(new NodeId(target.Name), "chirp"u8.ToArray(), MessageProfile.Control, topic, cancellationToken: cancellationToken);

    /// <summary>Takes the oldest membership event that has not been taken.</summary>
    public bool TryTake(out MembershipEvent change) => _events.TryDequeue(out change!);

    /// <summary>Unsubscribes and disconnects.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _subscription!.UnsubscribeAsync();
        await _host.StopAsync(cancellationToken);
    }

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();

    /// <summary>Leaves Ctrl-C to the demo. The default lifetime of a host would handle it too.</summary>
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

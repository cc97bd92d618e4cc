using System.Collections.Concurrent;
using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Chirps.Tests.LifeCycle;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>While Orleans is slow to register a silo as a source of a stream, another silo delivers its messages.</summary>
[Trait("Group", "waits")]
public sealed class ForwardedMessageTests : IDisposable
{
    private readonly ConcurrentDictionary<string, (byte[] State, string Tag)> _records = new();
    private readonly string _topic = $"orders-{Guid.NewGuid()}";

    // One write for the subscription, and one for the first silo that registers. The other silo waits.
    private readonly SemaphoreSlim _writes = new(2);
    private bool _hasForwarded;

    private StreamId Stream => ChirpsStreams.Messages(_topic);

    public void Dispose() => _writes.Dispose();

    /// <summary>An answer is late if the other silo pauses, or if its stream is full.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task They_arrive_once_and_in_order(int answerSeconds)
    {
        await using var cluster = await StartAsync(async first =>
        {
            await first.Invoke();
            await Task.Delay(TimeSpan.FromSeconds(answerSeconds));
        });

        // So slow that the other silo still delivers when this one is registered, and one message takes longer than it answers a single request.
        var heard = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Client, Stream, static message => Task.Delay(message.Payload.Span[0] == 30 ? 3000 : 50));
        var late = await ForwardFortyAsync(cluster);
        _ = _writes.Release(100);
        await MeshFixture.Eventually("both deliver", () => Adapter(late).IsReady(Stream));
        await SendAsync(cluster, late, 40, 20);

        await heard.Until("all have come", static all => all.Length >= 60);
        Assert.Equal(Enumerable.Range(0, 60), heard.Items.Select(static message => (int)message.Payload.Span[0]));
    }

    [Fact]
    public async Task They_do_not_wait_for_a_silo_that_is_no_member_any_more()
    {
        var hang = new Gate();
        await using var cluster = await StartAsync(async first =>
        {
            await hang.PassAsync(CancellationToken.None);
            first.Result = false;
        });
        try
        {
            var heard = await SiloCluster.SubscribeAsync<MeshMessage>(cluster.Client, Stream);
            var late = await ForwardFortyAsync(cluster);

            await SiloCluster.Node(cluster.Silos.Single(silo => silo != late)).LeaveAsync(CancellationToken.None);
            _ = _writes.Release(100);

            await heard.Until("all have come", static all => all.Length >= 40);
            Assert.Equal(Enumerable.Range(0, 40), heard.Items.Select(static message => (int)message.Payload.Span[0]));
        }
        finally
        {
            hang.Open();
        }
    }

    private static MeshStreamAdapter Adapter(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<MeshStreamAdapter>();

    /// <param name="handleFirst">Handles the first call that forwards messages.</param>
    private Task<SiloCluster> StartAsync(IncomingGrainCallFilterDelegate handleFirst) => SiloCluster.StartAsync(
        2,
        before: silo => silo.Services.AddKeyedSingleton<IGrainStorage>(
            "PubSubStore", (services, _) => new PersistentStorage(_records, services.GetRequiredService<Serializer>(), writing: WriteAsync)),
        after: silo => silo
            .Configure<SiloMessagingOptions>(static messaging => messaging.ResponseTimeout = TimeSpan.FromHours(1))
            .Services.Insert(0, ServiceDescriptor.Singleton<IIncomingGrainCallFilter>(new Filter(call => IsFirstForward(call) ? handleFirst(call) : call.Invoke()))));

    private Task WriteAsync(GrainId rendezvous) => $"{rendezvous}".Contains(_topic, StringComparison.Ordinal) ? _writes.WaitAsync() : Task.CompletedTask;

    private bool IsFirstForward(IIncomingGrainCallContext call)
        => call.MethodName == nameof(IClusterService.Deliver) && Stream.Equals(call.Request.GetArgument(0)) && !Interlocked.Exchange(ref _hasForwarded, true);

    /// <summary>Sends messages before and after a silo begins to forward them.</summary>
    /// <returns>That silo.</returns>
    private async Task<InProcessSiloHandle> ForwardFortyAsync(SiloCluster cluster)
    {
        await MeshFixture.Eventually("one silo delivers", () => cluster.Silos.Any(silo => Adapter(silo).IsReady(Stream)));
        var late = cluster.Silos.Single(silo => !Adapter(silo).IsReady(Stream));
        await SendAsync(cluster, late, 0, 20);
        await MeshFixture.Eventually("the other one is held up", () => Adapter(late).IsHeldUp(Stream));
        await SendAsync(cluster, late, 20, 20);
        await MeshFixture.Eventually("it forwards", () => Volatile.Read(ref _hasForwarded));
        return late;
    }

    private async Task SendAsync(SiloCluster cluster, InProcessSiloHandle silo, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            Assert.Equal(Outcome.Delivered, (await cluster.Outside.SendAsync(SiloCluster.Node(silo).Membership.Self.Id, new[] { (byte)number }, Profile.Control, _topic)).Outcome);
        }
    }

    private sealed class Filter(IncomingGrainCallFilterDelegate invoke) : IIncomingGrainCallFilter
    {
        public Task Invoke(IIncomingGrainCallContext context) => invoke(context);
    }
}

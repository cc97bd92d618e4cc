// Code as users wrote it against 0.2.0. This file is never edited: when it no longer compiles, the library is wrong.
using Chirps;
using Chirps.Grains;
using Chirps.Testing;
using Orleans.Streams;
using Orleans.TestingHost;

namespace Jobs;

/// <summary>Users have such a class in their tests: a new member of the interface without a default body breaks it.</summary>
public sealed class FakeMesh : IMesh
{
    public MemberInfo Self => new(new NodeId("test"), MemberState.Alive, 1, 0, "127.0.0.1:1", DateTimeOffset.UnixEpoch);
    public IReadOnlyList<MemberInfo> Members => [Self];
    public MeshStatus Status => throw new NotSupportedException();
    public Task Joined => Task.CompletedTask;
    public ValueTask<SendReceipt> SendToAsync<T>(NodeId target, T message, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default)
        => ValueTask.FromResult(new SendReceipt(SendOutcome.Delivered, Guid.NewGuid()));
    public ValueTask<BroadcastReceipt> BroadcastAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default)
        => ValueTask.FromResult(new BroadcastReceipt([]));
    public IMeshSubscription Subscribe<T>(string topic, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options = null) => throw new NotSupportedException();
    public IAsyncEnumerable<MeshMessage<T>> SubscribeAsync<T>(string topic, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public IMeshSubscription Respond<TRequest, TReply>(string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, SubscribeOptions? options = null) => throw new NotSupportedException();
    public Task<TReply> RequestAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, TimeSpan? deadline = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task<TReply> RequestAnyAsync<TRequest, TReply>(string topic, TRequest request, TimeSpan? deadline = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public IAsyncEnumerable<MembershipEvent> WatchMembershipAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task<StateOutcome> SetStateAsync<T>(string key, T value, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) => Task.FromResult(StateOutcome.Written);
    public Task<StateOutcome> DeleteStateAsync(string key, CancellationToken cancellationToken = default) => Task.FromResult(StateOutcome.Unchanged);
    public bool TryGetState<T>(NodeId node, string key, [System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out T value) { value = default; return false; }
    public IReadOnlyList<StateItem> StateOf(NodeId node) => [];
    public IAsyncEnumerable<StateEvent> WatchStateAsync(string prefix = "", CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default) => Task.CompletedTask;
    public Task LeaveAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
}

/// <summary>A silo, its streams, and a test of it.</summary>
public static class Silo
{
    public static ISiloBuilder Configure(ISiloBuilder silo)
        => silo.UseLocalhostClustering().AddChirps().UseChirpsFailover(options => options.Patience = TimeSpan.FromSeconds(3));

    public static async Task ShareAsync(IClusterClient client, NodeId node)
    {
        var orders = client.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        await orders.SubscribeAsync((entry, _) => Task.CompletedTask, DurableToken.Share("billing"));
        await client.GetStreamProvider(ChirpsStreams.Provider).GetStream<MeshMessage>(ChirpsStreams.NodeMessages(node, "orders")).SubscribeAsync((message, _) => Task.CompletedTask);
    }

    public static async Task TestAsync()
    {
        var builder = new TestClusterBuilder(2);
        using TestMesh mesh = builder.AddChirps(options => options.Swim.Period = TimeSpan.FromSeconds(1));
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        await mesh.JoinedAsync();
        mesh.Partition(1);
        await mesh.SeenAsync(0, 1, MemberState.Dead);
        mesh.Heal();
        mesh.Slow(0, 1, TimeSpan.FromMilliseconds(5));
        mesh.Kill(1);
    }
}

// Code as users wrote it against 0.3.0. This file is never edited: when it no longer compiles, the library is wrong.
using Chirps;
using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Node.Raft;
using Chirps.Testing;

namespace Bank;

/// <summary>Users have such classes in their tests: a new member of an interface without a default body breaks them.</summary>
public sealed class FakeConsensus : ILeases, IAgreedValues, IOwners
{
    public OwnerView Current { get; } = new([new NodeId("test")]);
    public Task<Lease> AcquireAsync(string name, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task<Lease?> TryAcquireAsync(string name, TimeSpan patience = default, CancellationToken cancellationToken = default) => Task.FromResult<Lease?>(null);
    public Task LeadAsync(string name, Func<Lease, CancellationToken, Task> work, CancellationToken cancellationToken) => Task.CompletedTask;
    public Task ShareAsync(string name, int shards, Func<int, Lease, CancellationToken, Task> work, CancellationToken cancellationToken) => Task.CompletedTask;
    IAsyncEnumerable<LeaseHolder?> ILeases.WatchAsync(string name, CancellationToken cancellationToken) => throw new NotSupportedException();
    public Task<IReadOnlyList<LeaseInfo>> ListAsync(CancellationToken cancellationToken = default) => Task.FromResult<IReadOnlyList<LeaseInfo>>([new LeaseInfo("nightly", new LeaseHolder(new NodeId("test"), 1), [])]);
    public Task<bool> RevokeAsync(string name, CancellationToken cancellationToken = default) => Task.FromResult(false);
    public Task<AgreedValue> ReadAsync(string key, CancellationToken cancellationToken = default) => Task.FromResult(new AgreedValue(default, 0));
    public Task<AgreedWrite> WriteAsync(string key, ReadOnlyMemory<byte> value, long? expected = null, CancellationToken cancellationToken = default) => Task.FromResult(new AgreedWrite(true, 1));
    IAsyncEnumerable<AgreedValue> IAgreedValues.WatchAsync(string key, CancellationToken cancellationToken) => throw new NotSupportedException();
    public IAsyncEnumerable<OwnerChange> WatchAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task<TReply> RequestAsync<TRequest, TReply>(string key, TRequest request, string topic, TimeSpan? deadline = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();
}

public sealed class FakeClusters(IGrainFactory grains) : IClusters
{
    public string Self => "eu";
    public IReadOnlyList<KnownCluster> Known => [new KnownCluster("us", [new NodeId("test")], false)];
    public IGrainFactory this[string name] => name == "us" ? grains : throw new ClusterCallException("unknown", ClusterCallFailure.UnknownCluster, name, mayHaveBeenExecuted: false);
}

/// <summary>A replicated state.</summary>
public sealed class Ledger : IReplicatedState<Ledger>
{
    public long Sum { get; private set; }
    public int Count => 1;
    public long Bytes => sizeof(long);
    public CommandResult Apply(ReadOnlyMemory<byte> command) => new(Code: 0, Number: Sum += BitConverter.ToInt64(command.Span));
    public Ledger Copy() => new() { Sum = Sum };
    public void Write(Action<ReadOnlyMemory<byte>> part) => part(BitConverter.GetBytes(Sum));
    public static Ledger? Read(ReadOnlyMemory<byte> bytes) => new() { Sum = BitConverter.ToInt64(bytes.Span) };

    public static async Task<long> AddAsync(IRaftTransport transport, ILogger logger)
    {
        await using var raft = new RaftNode<Ledger>(transport, new RaftNodeOptions { DataDirectory = "ledger", Voters = [VoterId.Parse("a")] }, logger);
        var (kind, result, _, _) = await raft.ProposeAsync(group: 1, BitConverter.GetBytes(5L));
        return kind == AnswerKind.Applied ? result.Number : 0;
    }
}

/// <summary>A client, and a test with leases.</summary>
public static class Others
{
    public static IClientBuilder Configure(IClientBuilder client) => client.UseChirpsClustering("silos.default.svc:30000");

    public static async Task TestAsync(CancellationToken stop)
    {
        await using var mesh = await TestMesh.StartAsync(3, (builder, i) => builder.Services.AddChirpsConsensus(options => options.Voters = ["node-1", "node-2", "node-3"]));
        var leases = mesh.Services(0).GetRequiredService<ILeases>();
        _ = leases.ShareAsync("accounts", 16, (shard, lease, lost) => Task.Delay(Timeout.Infinite, lost), stop);
        mesh.Kill(2);
        await mesh.RestartAsync(2, stop);
        await foreach (var holder in leases.WatchAsync("nightly", stop)) { Console.WriteLine(holder?.Node); }
        await foreach (var value in mesh.Services(1).GetRequiredService<IAgreedValues>().WatchAsync("limits", stop)) { Console.WriteLine(value.Version); }
        await foreach (var (before, after) in mesh.Services(1).GetRequiredService<IOwners>().WatchAsync(stop)) { Console.WriteLine($"{before.Number} {after.OwnersOf("ann", 2).Count}"); }
        await foreach (var change in mesh[0].WatchMembershipAsync(withCurrent: true, stop)) { Console.WriteLine(change.Member.Id); }
    }
}

using System.Collections.Concurrent;
using Chirps.Tests.Node;
using Orleans.Concurrency;

namespace Chirps.Tests.Federation;

public interface IBook : IGrainWithIntegerKey
{
    Task<long> Add(long id);

    [ReadOnly]
    Task<long> Look(long id);
}

public sealed class Book : Grain, IBook
{
    /// <summary>The number of executions of each id, on all silos.</summary>
    public static ConcurrentDictionary<long, int> Executed { get; } = new();

    public Task<long> Add(long id) => Execute(id);

    public Task<long> Look(long id) => Execute(id);

    private static async Task<long> Execute(long id)
    {
        _ = Executed.AddOrUpdate(id, 1, static (_, count) => count + 1);
        await Task.Yield();
        return id;
    }
}

/// <summary>The reported outcome of each call matches what the grains did, while connections, silos and a whole cluster are lost under load.</summary>
[Trait("Group", "waits")]
public sealed class ClusterLossTests
{
    private const int Callers = 16;
    private const int CallsPerPhase = 500;

    private readonly ConcurrentDictionary<long, bool> _answered = new();
    private readonly ConcurrentDictionary<long, string> _notExecuted = new();
    private readonly ConcurrentDictionary<long, string> _unknown = new();
    private readonly ConcurrentQueue<string> _failedLooks = new();
    private long _last;

    [Fact]
    [Expects(LogEvent.ClusterNameInUse, "Orleans", "Polly")]
    public async Task Callers_know_what_was_executed()
    {
        await using var clusters = new ClusterPair();
        await clusters.StartPairAsync(static options => options.Open<IBook>());
        var eu = clusters.EuFromUs;
        var reference = eu.GetGrain<IBook>(0);
        using var stop = new CancellationTokenSource();
        var load = Enumerable.Range(0, Callers).Select(caller => Task.Run(() => CallAsync(eu, caller, stop.Token))).ToArray();
        await AnsweredAsync(CallsPerPhase);

        for (var cut = 0; cut < 3; cut++)
        {
            foreach (var silo in clusters.Eu.Silos)
            {
                ClusterPair.NodeOf(clusters.Us.Silos[0]).Connections.Link(ClusterPair.NodeOf(silo).Membership.Self.Id).Session?.Connection.Close(77, "lost");
            }

            await AnsweredAsync(CallsPerPhase);
        }

        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[1]);
        await AnsweredAsync(CallsPerPhase);
        Assert.Empty(_failedLooks); // read-only calls were repeated on another silo

        await ClusterPair.KillAsync(clusters.Eu, clusters.Eu.Silos[0]);
        await Task.WhenAll(load).WaitAsync(MeshFixture.WaitTimeout); // each caller stops when the cluster is away

        var away = await Assert.ThrowsAsync<ClusterCallException>(() => reference.Add(-1));
        Assert.Equal((ClusterCallFailure.Unreachable, false), (away.Failure, away.MayHaveBeenExecuted));
        _ = await clusters.StartAsync("eu", "eu", static options => options.Open<IBook>());
        await ClusterPair.KnowAsync(clusters.Us, "eu", 2);
        Assert.Equal(-2, await reference.Add(-2));

        Assert.All(_answered.Keys, static id => Assert.True(Book.Executed[id] == 1 || id % 2 == 1, $"{id} was executed {Book.Executed[id]} times"));
        Assert.All(_notExecuted, static call => Assert.False(Book.Executed.ContainsKey(call.Key), $"{call.Key} was executed: {call.Value}"));
        Assert.All(_unknown.Where(static call => call.Key % 2 == 0), static call => Assert.True(Book.Executed.GetValueOrDefault(call.Key) <= 1, call.Value));
        Assert.NotEmpty(_notExecuted);
    }

    /// <summary>Calls grains until the cluster is away. Odd ids are used for read-only calls.</summary>
    private async Task CallAsync(IGrainFactory eu, int caller, CancellationToken stop)
    {
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            var id = Interlocked.Increment(ref _last);
            var book = eu.GetGrain<IBook>((number * Callers) + caller);
            try
            {
                Assert.Equal(id, await (id % 2 == 1 ? book.Look(id) : book.Add(id)));
                _answered[id] = true;
            }
            catch (ClusterCallException exception) when (!exception.MayHaveBeenExecuted)
            {
                _notExecuted[id] = exception.Message;
                return;
            }
            catch (Exception exception)
            {
                _unknown[id] = exception.Message;
                if (id % 2 == 1)
                {
                    _failedLooks.Enqueue(exception.ToString());
                }
            }
        }
    }

    private Task AnsweredAsync(int more)
    {
        var end = _answered.Count + more;
        return MeshFixture.Eventually($"{more} more calls are answered", () => _answered.Count >= end);
    }
}

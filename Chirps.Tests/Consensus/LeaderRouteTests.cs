using System.Threading.Channels;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Wire;
using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

public sealed class LeaderRouteTests
{
    /// <summary>Each change of the route restarts the renewals that wait for the leader.</summary>
    [Fact]
    public async Task A_node_keeps_its_direct_route_to_a_slow_leader()
    {
        await using var mesh = new VoterMesh { NamedVoters = "ab", ConfigureServices = FaultyTransport.AddTo };
        await mesh.StartAsync("abc");
        await mesh.VoteAsync("ab");
        await MeshFixture.Eventually("c knows the voters", () => mesh.VotersOf('c') == "ab");
        var (direct, forwarded) = (new HeldReplies(), new HeldReplies());
        mesh.Get<FaultyTransport>('c').DelayReply = (request, reply) => reply is ValueReply ? RepliesTo(request).HoldAsync() : Task.CompletedTask;
        var finder = mesh.Get<ConsensusClient>('c').Finder;

        var firstSearch = finder.SearchAsync(CancellationToken.None);
        var late = await forwarded.NextAsync();
        (await direct.NextAsync()).SetResult();
        var route = await firstSearch.WaitAsync(MeshFixture.WaitTimeout);
        var secondSearch = finder.SearchAsync(CancellationToken.None);
        var slow = await direct.NextAsync();
        late.SetResult();
        slow.SetResult();

        Assert.Same(route, await secondSearch.WaitAsync(MeshFixture.WaitTimeout));
        Assert.False(route.Forwards || route.Replaced.IsCancellationRequested);

        HeldReplies RepliesTo(VoterRequest request) => request is ForwardRequest ? forwarded : direct;
    }

    private sealed class HeldReplies
    {
        private readonly Channel<TaskCompletionSource> _held = Channel.CreateUnbounded<TaskCompletionSource>();

        public Task HoldAsync()
        {
            var arrival = new TaskCompletionSource();
            _held.Writer.TryWrite(arrival);
            return arrival.Task;
        }

        public Task<TaskCompletionSource> NextAsync() => _held.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout);
    }
}

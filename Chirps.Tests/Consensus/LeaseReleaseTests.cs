using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Consensus;

/// <summary>A lease is released only when its user has confirmed, or its promised time is over.</summary>
[Expects(LogEvent.LeaseLost)]
public sealed class LeaseReleaseTests : IAsyncLifetime
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(5);

    // Short, so that a lease that had only this time would be lost during a test.
    private readonly ConsensusMesh _mesh = new() { LeaseTime = TimeSpan.FromMilliseconds(500) };

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_revoked_lease_stays_with_its_holder_until_it_is_disposed()
    {
        var leases = LongLeases(await _mesh.StartAsync("a"));
        var first = await leases.AcquireAsync("job");
        var waiting = leases.AcquireAsync("job");

        await leases.RevokeAsync("job");
        await LostAsync(first);

        Assert.False(first.IsHeld);
        Assert.Equal(first.Fence, await FenceAfterAWhileAsync(leases));
        await first.DisposeAsync();
        await using var second = await waiting.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    [Expects(LogEvent.CallbackFailed)]
    public async Task A_callback_that_throws_does_not_prevent_the_release()
    {
        var leases = LongLeases(await _mesh.StartAsync("a"));
        var lease = await leases.AcquireAsync("job");
        lease.Lost.Register(static () => throw new InvalidOperationException("a fault of the user"));

        await lease.DisposeAsync();

        await MeshFixture.Eventually("the lease is free", async () => (await leases.ListAsync()).Count == 0);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Revoked_work_runs_again_only_after_it_has_returned()
    {
        var leases = LongLeases(await _mesh.StartAsync("a"));
        var fences = new List<long>();

        await leases.LeadAsync("job", async (lease, _) =>
        {
            fences.Add(lease.Fence);
            if (fences.Count == 1)
            {
                await leases.RevokeAsync("job", CancellationToken.None);
                await LostAsync(lease);
                Assert.Equal(lease.Fence, await FenceAfterAWhileAsync(leases));
            }
        }, CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(2, fences.Distinct().Count());
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_revoked_lease_that_is_never_disposed_is_released_after_its_promised_time()
    {
        var host = await _mesh.StartAsync("a");
        var first = await ConsensusMesh.Leases(host).WithLeaseTime(TimeSpan.FromSeconds(3)).AcquireAsync("job");
        var waiting = LongLeases(host).AcquireAsync("job");

        await LongLeases(host).RevokeAsync("job");
        await LostAsync(first);
        var promisedUntil = SteadyClock.Now() + first.Left;

        await using var second = await waiting.WaitAsync(MeshFixture.WaitTimeout);
        Assert.True(SteadyClock.Now() >= promisedUntil);
    }

    [Fact]
    public async Task A_revocation_spares_a_lease_that_has_the_same_fence()
    {
        var host = await _mesh.StartAsync("a");
        var (leases, client) = (LongLeases(host), host.Services.GetRequiredService<ConsensusClient>());
        var session = SessionId.Create(_long, Guid.NewGuid());
        await client.AskLeaderAsync(new ChangeRequest(new OpenCommand(session, Guid.Empty, "b")), CancellationToken.None);
        await client.AskLeaderAsync(new AcquireRequest(new AcquireCommand("x", session, 1), TimeSpan.Zero), CancellationToken.None);
        await client.AskLeaderAsync(new AcquireRequest(new AcquireCommand("y", session, 2), TimeSpan.Zero), CancellationToken.None);
        var waiting = Task.WhenAll(leases.AcquireAsync("x"), leases.AcquireAsync("y"));
        await MeshFixture.Eventually("both wait", async () => (await leases.ListAsync()).All(static lease => lease.Waiting.Count == 1));
        await client.AskLeaderAsync(new ChangeRequest(new EndCommand(session)), CancellationToken.None);
        var granted = await waiting.WaitAsync(MeshFixture.WaitTimeout);
        await using Lease x = granted[0], y = granted[1];

        await leases.RevokeAsync("x");
        await LostAsync(x);

        Assert.Equal(x.Fence, y.Fence);
        Assert.True(y.IsHeld);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_node_that_stops_keeps_a_lease_until_its_work_has_returned()
    {
        var leases = LongLeases(await _mesh.StartAsync("a"));
        var stopping = LongLeases(await _mesh.StartAsync("b"));
        var (started, mayReturn) = (new TaskCompletionSource<Lease>(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        var leading = stopping.LeadAsync("job", (lease, _) =>
        {
            started.SetResult(lease);
            return mayReturn.Task;
        }, CancellationToken.None);
        var first = await started.Task.WaitAsync(MeshFixture.WaitTimeout);
        var waiting = leases.AcquireAsync("job");

        var stop = _mesh.StopAsync("b");
        await LostAsync(first);

        Assert.Equal(first.Fence, await FenceAfterAWhileAsync(leases));
        mayReturn.SetResult();
        await using var second = await waiting.WaitAsync(MeshFixture.WaitTimeout);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leading);
        await stop;
    }

    [Fact]
    [Expects(LogEvent.LeaseLeftToExpire)]
    [Trait("Group", "waits")]
    public async Task A_lease_that_is_in_use_when_the_shutdown_time_ends_is_left_to_expire()
    {
        var leases = LongLeases(await _mesh.StartAsync("a"));
        var host = await _mesh.StartAsync("b");
        var first = await LongLeases(host).AcquireAsync("job");

        await host.Services.GetRequiredService<SessionHolder>().StopAsync(new CancellationToken(canceled: true));

        Assert.False(first.IsHeld);
        Assert.Equal(first.Fence, await FenceAfterAWhileAsync(leases));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_leader_keeps_a_silent_session_for_the_lease_time_of_its_node()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        (_mesh.LeaseTime, _mesh.ConfigureServices) = (_long, FaultyTransport.AddTo);
        var host = await _mesh.StartAsync("b");
        await using var held = await ConsensusMesh.Leases(host).AcquireAsync("job");
        var transport = host.Services.GetRequiredService<FaultyTransport>();

        transport.Unreachable[MemberId.Parse("a")] = true;
        var fence = await FenceAfterAWhileAsync(leases);
        transport.Unreachable.Clear();

        Assert.Equal((true, held.Fence), (held.IsHeld, fence));
    }

    [Fact]
    public async Task A_node_that_does_not_reach_the_leader_works_through_a_follower()
    {
        string[] voters = ["a", "b", "c"];
        var hosts = new Dictionary<string, IHost>();
        _mesh.ConfigureServices = FaultyTransport.AddTo;
        foreach (var name in voters.Append("d"))
        {
            hosts[name] = await _mesh.StartAsync(name, voters);
        }

        var (leases, values) = (LongLeases(hosts["d"]), hosts["d"].Services.GetRequiredService<IAgreedValues>());
        await using var held = await leases.AcquireAsync("job");
        await MeshFixture.Eventually("three nodes vote", () => hosts["d"].Services.GetRequiredService<KnownGroup>().Voters.Count == 3);

        hosts["d"].Services.GetRequiredService<FaultyTransport>().Unreachable[hosts["d"].Services.GetRequiredService<ConsensusClient>().Finder.Last!.Node] = true;

        Assert.True((await values.WriteAsync("color", "red"u8.ToArray()).WaitAsync(MeshFixture.WaitTimeout)).IsWritten);
        await using var another = await leases.AcquireAsync("another").WaitAsync(MeshFixture.WaitTimeout);
        Assert.True(await leases.RevokeAsync("job"));
        await LostAsync(held); // only the reply to a renewal reports that
        Assert.Contains(voters, name => !hosts[name].Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Contains("\nchirps_consensus_forwarded_total 0\n", StringComparison.Ordinal));
    }

    private static ILeases LongLeases(IHost host) => ConsensusMesh.Leases(host).WithLeaseTime(_long);

    private static Task LostAsync(Lease lease) => MeshFixture.Eventually($"{lease.Name} is lost", () => lease.Lost.IsCancellationRequested);

    /// <summary>Waits in line for the lease "job" for three configured lease times, and returns the fence of its holder.</summary>
    private static async Task<long> FenceAfterAWhileAsync(ILeases leases)
    {
        Assert.Null(await leases.TryAcquireAsync("job", TimeSpan.FromSeconds(1.5)));
        return (await leases.WatchAsync("job").FirstAsync())!.Fence;
    }
}

using System.Text;
using Chirps.Consensus;
using Chirps.Consensus.Leases;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Schedules;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Node;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Consensus;

/// <summary>Leases and agreed values between real nodes.</summary>
[Trait("Group", "waits")]
public sealed class LeaseTests : IAsyncLifetime
{
    private readonly ConsensusMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_single_node_grants_a_lease_to_one_caller_after_the_other()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));

        var first = await leases.AcquireAsync("tenant/42");
        var waiting = leases.AcquireAsync("tenant/42");
        Assert.Null(await leases.TryAcquireAsync("tenant/42"));
        Assert.True(first.IsHeld);
        Assert.False(waiting.IsCompleted);
        Assert.Equal([("tenant/42", "a", 1)], (await leases.ListAsync()).Select(lease => (lease.Name, lease.Holder.Node.Value, lease.Waiting.Count)));
        await first.DisposeAsync();

        await using var second = await waiting;
        Assert.True(second.Fence > first.Fence);
        Assert.False(first.IsHeld);
        Assert.True(first.Lost.IsCancellationRequested);
    }

    [Fact]
    [Expects(LogEvent.LeaseLost)]
    public async Task Work_that_returns_because_its_lease_has_expired_runs_again()
    {
        _mesh.LeaseTime = new ConsensusOptions().LeaseTime;
        var services = (await _mesh.StartAsync("a")).Services;
        var client = services.GetRequiredService<ConsensusClient>();
        var pausedTicks = 0L;
        await using var holder = new SessionHolder(client, () => SteadyClock.Now() + TimeSpan.FromTicks(Volatile.Read(ref pausedTicks)));
        var leases = new LeaseService(client, holder, services.GetRequiredService<IMesh>(), services.GetRequiredService<Scheduler>());
        var fences = new List<long>();

        await leases.LeadAsync("reports", (lease, _) =>
        {
            fences.Add(lease.Fence);
            Volatile.Write(ref pausedTicks, TimeSpan.TicksPerHour); // pauses the process in the first run only
            return Task.CompletedTask;
        }, CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);

        Assert.True(fences[^1] > fences[0], $"the work ran with the fences {string.Join(", ", fences)}");
        Assert.Contains($"chirps_leases_lost_total {fences.Count - 1}", services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText().Split('\n'));
    }

    [Fact]
    public async Task Work_that_disposes_its_lease_and_returns_is_finished()
    {
        var leases = ConsensusMesh.Leases(await _mesh.StartAsync("a"));
        var runs = 0;

        await leases.LeadAsync("reports", (lease, _) =>
        {
            runs++;
            return runs == 1 ? lease.DisposeAsync().AsTask() : Task.CompletedTask;
        }, CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(1, runs);
    }

    [Fact]
    public async Task No_node_votes_before_leases_are_used()
    {
        var host = await _mesh.StartAsync("a");
        var node = host.Services.GetRequiredService<KnownGroup>();

        var reply = await host.Services.GetRequiredService<VoterChannel>().SendAsync(node.Self.Node, ReadRequest.Probe, MeshFixture.WaitTimeout);

        Assert.IsType<NotLeaderReply>(reply);
        Assert.Equal((0, null), (node.Voters.Count, node.Status));
    }

    [Fact]
    [Expects(LogEvent.LeaseLost)]
    public async Task A_revoked_lease_goes_to_the_next_waiting_caller()
    {
        var host = await _mesh.StartAsync("a");
        var leases = ConsensusMesh.Leases(host);
        var first = await leases.AcquireAsync("x");
        var waiting = leases.AcquireAsync("x");

        Assert.True(await leases.RevokeAsync("x"));

        await using var second = await waiting;
        Assert.True(first.Lost.IsCancellationRequested);
        Assert.Contains("\nchirps_leases_lost_total 1\n", host.Services.GetRequiredService<MeshNode>().Metrics.ToPrometheusText(), StringComparison.Ordinal);
        Assert.False(await leases.RevokeAsync("free"));
    }

    [Fact]
    public async Task Leases_and_values_survive_the_stop_of_one_of_three_voters()
    {
        var hosts = new List<IHost>();
        foreach (var name in new[] { "a", "b", "c" })
        {
            hosts.Add(await _mesh.StartAsync(name));
        }

        await VoteAsync(hosts[0], "a", "b", "c");
        var held = await ConsensusMesh.Leases(hosts[0]).AcquireAsync("job");
        var waiting = ConsensusMesh.Leases(hosts[1]).AcquireAsync("job");
        var values = hosts[2].Services.GetRequiredService<IAgreedValues>();
        var written = await values.WriteAsync("color", "red"u8.ToArray());

        await _mesh.StopAsync("a");

        await using var next = await waiting.WaitAsync(MeshFixture.WaitTimeout);
        Assert.True(next.Fence > held.Fence);
        Assert.False((await values.WriteAsync("color", "blue"u8.ToArray(), expected: 0)).IsWritten);
        Assert.Equal(("red", written.Version), (Encoding.UTF8.GetString((await values.ReadAsync("color")).Value.Span), (await values.ReadAsync("color")).Version));
    }

    [Fact]
    public async Task A_question_that_waits_at_a_leader_is_answered_when_it_stops()
    {
        var nodes = new Dictionary<string, ConsensusNode>();
        IHost? last = null;
        foreach (var name in new[] { "a", "b", "c" })
        {
            last = await _mesh.StartAsync(name);
            nodes[name] = last.Services.GetRequiredService<ConsensusNode>();
        }

        await VoteAsync(last!, "a", "b", "c");
        var leader = VoterId.Parse(nodes["c"].Group.Status!.Leader).Node;
        var other = nodes.First(node => node.Key != leader.ToString()).Value.Channel;
        var waiting = other.SendAsync(leader, new WatchLeaseRequest("job", KnownFence: 0), MeshFixture.WaitTimeout);
        await other.SendAsync(leader, ReadRequest.Probe, MeshFixture.WaitTimeout); // the leader has read the question before this one

        await _mesh.StopAsync(leader.ToString());

        Assert.IsType<NotLeaderReply>(await waiting);
    }

    [Fact]
    public async Task A_node_that_lost_its_disk_votes_again_as_a_new_voter()
    {
        var hosts = new List<IHost>();
        foreach (var name in new[] { "a", "b", "c" })
        {
            hosts.Add(await _mesh.StartAsync(name, "a", "b", "c"));
        }

        await VoteAsync(hosts[0], "a", "b", "c");
        var before = hosts[2].Services.GetRequiredService<KnownGroup>().Self;
        await using var held = await ConsensusMesh.Leases(hosts[0]).AcquireAsync("job");

        await _mesh.StopAsync("c");
        _mesh.LoseDisk("c");
        hosts[2] = await _mesh.StartAsync("c", "a", "b", "c");

        await VoteAsync(hosts[2], "a", "b", "c");
        Assert.NotEqual(before, hosts[2].Services.GetRequiredService<KnownGroup>().Self);
        Assert.True(held.IsHeld);
    }

    [Fact]
    [Expects(LogEvent.LeftSecondGroupOfVoters, LogEvent.LeaseLost)]
    public async Task When_two_groups_meet_the_younger_one_ends_and_fences_still_increase()
    {
        var old = await _mesh.StartAsync("a");
        await using var first = await ConsensusMesh.Leases(old).AcquireAsync("job");
        var young = await _mesh.StartAloneAsync("b");
        var second = await ConsensusMesh.Leases(young).AcquireAsync("job");
        Assert.True(second.Fence > first.Fence);

        await young.Services.GetRequiredService<IMesh>().JoinAsync([old.Services.GetRequiredService<IMesh>().Self.Address]);

        await MeshFixture.Eventually("one group is left", () => young.Services.GetRequiredService<KnownGroup>().Voters.Select(static voter => voter.Node.ToString()).SequenceEqual(["a"]));
        Assert.True(first.IsHeld);
        await MeshFixture.Eventually("fences are above those of the other group", async () =>
        {
            await using var lease = await ConsensusMesh.Leases(young).AcquireAsync("another");
            return lease.Fence > second.Fence;
        });
    }

    /// <summary>Waits until a host knows exactly these voters and their leader, and votes itself with its current disk.</summary>
    private static Task VoteAsync(IHost host, params string[] names)
    {
        var node = host.Services.GetRequiredService<KnownGroup>();
        node.MarkWanted();
        return MeshFixture.Eventually($"{string.Join(", ", names)} vote", ()
            => node.HasLeader && node.Voters.Contains(node.Self) && node.Voters.Select(static voter => voter.Node.ToString()).SequenceEqual(names));
    }
}

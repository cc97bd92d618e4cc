using Chirps.Consensus.Sessions;
using Chirps.Node;
using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>The seats of real nodes that stop gracefully.</summary>
public sealed class HandoverTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new();

    public async Task InitializeAsync()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.WriteAsync('a', "kept");
    }

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task The_log_shows_when_the_voters_had_no_leader_and_who_followed()
    {
        await _mesh.WriteAsync('a', "before");
        var leader = _mesh.Get<ConsensusClient>('a').Finder.Last!.Node.ToString();
        _mesh.Log.Clear();

        await _mesh.StopAsync(leader);

        await MeshFixture.Eventually("both are logged", () => _mesh.Log
            .SkipWhile(line => !line.Contains($"[6041] {leader} has stopped leading", StringComparison.Ordinal)).Any(static line => line.Contains("[6040]", StringComparison.Ordinal)));
    }

    [Fact]
    [Expects(LogEvent.LeasesUnavailable, LogEvent.LeaseLost)]
    [Trait("Group", "waits")]
    public async Task A_holder_logs_the_loss_of_its_lease_when_the_other_voters_crash()
    {
        var lease = await _mesh.Get<ILeases>('a').WithLeaseTime(TimeSpan.FromSeconds(5)).AcquireAsync("jobs");

        await _mesh.CrashAsync("bc");

        await MeshFixture.Eventually("the loss is logged", ()
            => _mesh.Log.Any(line => line.Contains($"Lost the lease jobs with fence {lease.Fence}: no majority of the voters answered", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("a b c")]
    [InlineData("abc")]
    public async Task A_rolling_update_with_new_names_keeps_the_values(string stops)
    {
        await JoinAsync("def");

        foreach (var names in stops.Split(' '))
        {
            await _mesh.StopAsync(names);
        }

        await _mesh.VoteAsync("def");
        Assert.Equal("kept", await _mesh.ReadAsync('d'));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_last_of_five_nodes_votes_alone_and_restarts_without_its_seeds()
    {
        await JoinAsync("de");

        foreach (var name in "badc")
        {
            await _mesh.StopAsync($"{name}");
        }

        await _mesh.VoteAsync("e");
        await _mesh.StopAsync("e");
        await _mesh.StartAsync("e");
        Assert.Equal("kept", await _mesh.ReadAsync('e'));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Nodes_that_were_stopped_one_by_one_wait_for_the_last_one_and_continue()
    {
        await _mesh.StopAsync("a");
        await _mesh.StopAsync("b");
        await _mesh.WriteAsync('c', "later");
        await _mesh.StopAsync("c");

        await _mesh.StartAsync("ab");
        await _mesh.WaitsAsync('a', "Waiting for c. If their disks are lost, run chirps leases recover", staysReady: true);
        await _mesh.StartAsync("c");

        await _mesh.VoteAsync("abc");
        Assert.Equal("later", await _mesh.ReadAsync('a'));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task Any_two_voters_continue_after_all_were_stopped_at_once()
    {
        await _mesh.StopAsync("abc");

        await _mesh.StartAsync("bc");

        Assert.Equal(("kept", "abc"), (await _mesh.ReadAsync('b'), _mesh.VotersOf('b')));
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_voter_without_a_successor_keeps_its_seat_and_counts_again_when_it_returns()
    {
        await _mesh.StopAsync("a");
        await _mesh.CrashAsync("b");

        await _mesh.StartAsync("a");

        Assert.Equal("kept", await _mesh.ReadAsync('a'));
    }

    [Fact]
    public async Task A_node_that_leaves_the_mesh_while_its_host_runs_hands_over_too()
    {
        await _mesh.Get<IMesh>('a').LeaveAsync();
        await _mesh.Get<IMesh>('b').LeaveAsync();

        await _mesh.VoteAsync("c");
        Assert.Equal("kept", await _mesh.ReadAsync('c'));
    }

    /// <summary>Starts nodes, and waits until the voters know that they can vote.</summary>
    private async Task JoinAsync(string names)
    {
        await _mesh.StartAsync(names);
        await MeshFixture.Eventually($"the voters know {names}", ()
            => "abc".All(voter => _mesh.Get<MeshNode>(voter).ClusterState.Count(static state => state.Find(ReservedKeys.Voter)?.Value.Length > 10) == 3 + names.Length));
    }
}

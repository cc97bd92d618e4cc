using Chirps.Consensus.Raft;
using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>Real voters that were replaced, and groups that have lost their majority.</summary>
[Trait("Group", "waits")]
public sealed class RecoveryTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_replaced_voter_learns_it_and_cannot_recover_the_working_group()
    {
        _mesh.ReplaceAfter = TimeSpan.FromSeconds(1);
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.CrashAsync("c");
        var version = await _mesh.WriteAsync('a', "later");
        await _mesh.StartAsync("d");
        await _mesh.VoteAsync("abd");

        await _mesh.StartAsync("c");

        await MeshFixture.Eventually("c knows that it was replaced", () => _mesh.VotersOf('c') == "abd" && _mesh.Health('c') is { IsGood: true, Text: "ok" });
        Assert.Equal(version, (await _mesh.Get<IAgreedValues>('c').WatchAsync("key").FirstAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout)).Version);
        Assert.StartsWith("a majority of the voters", await _mesh.RecoverAsync('c'), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Listing_the_leases_during_an_outage_does_not_degrade_a_node()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.StartAsync("de");
        await MeshFixture.Eventually("d and e know the voters", () => _mesh.VotersOf('d') == "abc" && _mesh.VotersOf('e') == "abc");
        await _mesh.Get<ILeases>('d').ListAsync().WaitAsync(MeshFixture.WaitTimeout);
        await _mesh.ReadAsync('e');

        await _mesh.CrashAsync("ab");

        await MeshFixture.Eventually("e, which has used a value, is degraded", () => _mesh.Health('e') is { IsGood: true, IsDegraded: true });
        Assert.True(_mesh.Health('d') is { IsGood: true, IsDegraded: false });
    }

    [Theory]
    [InlineData("abc", "", true)]
    [InlineData("abc", "abc", false)]
    [InlineData("", "", false)]
    public async Task Without_a_majority_only_an_unnamed_voter_on_a_temporary_disk_stays_ready(string temporary, string named, bool isReady)
    {
        (_mesh.TemporaryDisks, _mesh.NamedVoters) = (temporary, named);
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");

        await _mesh.CrashAsync("bc");

        await _mesh.WaitsAsync('a', "run chirps leases recover on a", staysReady: isReady);
        Assert.Equal(temporary.Length > 0, _mesh.Health('a').Text.Contains("before the next rollout deletes the last copy", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_silo_whose_membership_table_is_in_the_mesh_is_not_ready_without_a_majority()
    {
        _mesh.TemporaryDisks = "abc";
        await _mesh.StartAsync("bc");
        _mesh.AreSilos = true;
        await _mesh.StartAsync("a");
        await _mesh.VoteAsync("abc");

        await _mesh.CrashAsync("bc");

        await _mesh.WaitsAsync('a', "run chirps leases recover on a");
        _mesh.AreSilos = false;
        await _mesh.StartAsync("bc"); // the silo records its stop
    }

    [Fact]
    [Expects(LogEvent.LeftSecondGroupOfVoters, LogEvent.VoterRecovered)]
    public async Task After_a_recovery_on_a_voter_that_was_behind_fences_and_versions_are_higher_than_all_before()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.WriteAsync('a', "kept");
        await _mesh.VoteAsync("abc");
        await _mesh.CrashAsync("c");
        await _mesh.WriteAsync('a', "lost");
        var highest = await FenceAsync('a');
        await _mesh.CrashAsync("ab");
        _mesh.LoseDisks("ab");
        await _mesh.StartAsync("c");

        Assert.Null(await _mesh.RecoverAsync('c'));

        Assert.Equal("kept", await _mesh.ReadAsync('c'));
        Assert.True((await _mesh.Get<IAgreedValues>('c').ReadAsync("key")).Version > highest);
        Assert.True(await FenceAsync('c') > highest);
        await _mesh.StartAsync("ab");
        await _mesh.VoteAsync("abc");
    }

    [Fact]
    [Expects(LogEvent.LeftSecondGroupOfVoters, LogEvent.VoterRecovered)]
    public async Task The_latest_former_voter_recovers_the_group_when_the_last_voter_is_lost()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.StopAsync("a");
        await _mesh.WriteAsync('b', "kept");
        await _mesh.StopAsync("b");
        await _mesh.CrashAsync("c");
        await _mesh.StartAsync("ab");
        await MeshFixture.Eventually("a knows that only c votes", () => _mesh.VotersOf('a') == "c");

        Assert.Equal("b stores later changes than a. Run the command there", await _mesh.RecoverAsync('a'));
        Assert.Null(await _mesh.RecoverAsync('b'));

        Assert.Equal("kept", await _mesh.ReadAsync('a'));
    }

    [Fact]
    [Expects(LogEvent.VoterDiskBehind)]
    public async Task A_follower_that_was_restored_from_a_backup_gets_the_data_again()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        var follower = "abc".Last(name => _mesh.Voter(name).Status!.Role != RaftRole.Leader);
        var disk = _mesh.DiskOf(follower);
        await _mesh.CrashAsync($"{follower}");
        var backup = Directory.GetFiles(disk, "*", SearchOption.AllDirectories).ToDictionary(static file => file, File.ReadAllBytes);
        await _mesh.StartAsync($"{follower}");
        await _mesh.WriteAsync(follower, "later");
        await MeshFixture.Eventually("the follower has applied the write", () => _mesh.Voter(follower).Status?.Keys == 1);
        await _mesh.CrashAsync($"{follower}");
        Directory.EnumerateFiles(disk, "*", SearchOption.AllDirectories).ToList().ForEach(File.Delete);
        backup.ToList().ForEach(static file => File.WriteAllBytes(file.Key, file.Value));

        await _mesh.StartAsync($"{follower}");

        await MeshFixture.Eventually("the follower has the write again", () => _mesh.Voter(follower) is { IsVoter: true, Status.Keys: 1 });
    }

    [Fact]
    public async Task The_only_lasting_node_becomes_the_only_voter_and_says_so_and_needs_no_recovery_when_all_others_are_killed()
    {
        _mesh.TemporaryDisks = "abc";
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.WriteAsync('a', "kept");
        await _mesh.StartAsync("d");
        await _mesh.VoteAsync("d");
        await MeshFixture.Eventually("d advises more nodes", () => _mesh.Health('d') is { IsGood: true } check && check.Text.StartsWith("d is the only voter", StringComparison.Ordinal));

        await _mesh.CrashAsync("abc");

        Assert.Equal("kept", await _mesh.ReadAsync('d'));
    }

    [Fact]
    [Expects(LogEvent.OnlyVoterStops, LogEvent.LeasesUnavailable)]
    public async Task The_only_voter_warns_when_it_stops_while_temporary_members_stay()
    {
        (_mesh.Seeds, _mesh.TemporaryDisks) = ("a", "b");
        await _mesh.StartAsync("ab");
        await _mesh.VoteAsync("a");
        await MeshFixture.Eventually("a knows b", () => _mesh.Voter('a').Mesh.Members is [_, { IsTemporary: true, View: not null }]);

        await _mesh.StopAsync("a");

        Assert.Single(_mesh.Log, static line => line.Contains($"[{LogEvent.OnlyVoterStops}]", StringComparison.Ordinal));
    }

    private async Task<long> FenceAsync(char name)
    {
        await using var lease = await _mesh.Get<ILeases>(name).WithLeaseTime(ConsensusMesh.LongLease).AcquireAsync("job").WaitAsync(MeshFixture.WaitTimeout);
        return lease.Fence;
    }
}

using Chirps.Tests.Node;

namespace Chirps.Tests.Consensus;

/// <summary>When real nodes with the seeds a, b and c found a group, and when they wait.</summary>
[Trait("Group", "waits")]
public sealed class FoundingTests : IAsyncLifetime
{
    private readonly VoterMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task A_first_seed_with_an_empty_disk_waits_for_the_others_and_says_so()
    {
        await FillAndCrashAsync();
        _mesh.LoseDisks("a");

        await _mesh.StartAsync("a");
        await _mesh.WaitsAsync('a', "2 of the 3 seeds have answered that they know of none. This node reaches no other member", staysReady: true);

        Assert.Contains(_mesh.Log, static entry => entry.Contains("[6024] Leases and agreed values are not available yet: waiting for 127.0.0.1:", StringComparison.Ordinal));
        await _mesh.StartAsync("bc");
        Assert.Equal("kept", await _mesh.ReadAsync('a'));
    }

    [Fact]
    public async Task Two_named_voters_with_empty_disks_wait_for_the_third()
    {
        _mesh.NamedVoters = "abc";
        await FillAndCrashAsync();
        _mesh.LoseDisks("ab");

        await _mesh.StartAsync("ab");
        await _mesh.WaitsAsync('a', "waiting for c:");

        await _mesh.StartAsync("c");
        await _mesh.WaitsAsync('a', "run chirps leases recover on c");
        Assert.StartsWith("a group of voters exists, and is stored on c", await _mesh.FoundAsync('a'), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bc", "")]
    [InlineData("ab", "a")]
    public async Task A_group_is_founded_although_the_first_seed_is_down_or_lacks_the_service(string running, string withoutService)
    {
        _mesh.WithoutService = withoutService;
        await _mesh.StartAsync(running);

        await _mesh.WriteAsync('b', "new");

        Assert.Equal("b", _mesh.VotersOf('b'));
    }

    [Fact]
    [Expects(LogEvent.LeftSecondGroupOfVoters, LogEvent.VotersFoundedByOperator)]
    public async Task A_member_that_never_voted_remembers_the_group_until_an_operator_gives_it_up()
    {
        await FillAsync();
        await _mesh.StartAsync("d");
        var version = await _mesh.WriteAsync('d', "used");
        await MeshFixture.Eventually("d has stored the voters", () => _mesh.Remembers('d', "abc"));
        await _mesh.CrashAsync("abcd");
        _mesh.LoseDisks("ab");

        await _mesh.StartAsync("d");
        await _mesh.StartAsync("ab");
        await _mesh.WaitsAsync('a', "run chirps leases bootstrap", staysReady: true);

        Assert.Null(await _mesh.FoundAsync('d'));
        Assert.True(await _mesh.WriteAsync('a', "new") > version);
        await _mesh.StartAsync("c");
        Assert.Equal("new", await _mesh.ReadAsync('c'));
    }

    private async Task FillAsync()
    {
        await _mesh.StartAsync("abc");
        await _mesh.VoteAsync("abc");
        await _mesh.WriteAsync('a', "kept");
    }

    private async Task FillAndCrashAsync()
    {
        await FillAsync();
        await _mesh.CrashAsync("abc");
    }
}

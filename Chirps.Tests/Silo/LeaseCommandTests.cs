using Chirps.Consensus.Schedules;
using Chirps.Hosting.Schedules;
using Chirps.Silo.Commands;
using Chirps.Tests.Consensus;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>The command <c>chirps leases</c>.</summary>
[NeedsLinux]
[Trait("Group", "waits")]
public sealed class LeaseCommandTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public Task InitializeAsync() => _silo.StartAsync($"--Chirps:Consensus:LeaseTime={ConsensusMesh.LongLease}");

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    [NeedsLinux]
    public async Task A_lock_that_waits_for_voters_names_them()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync("--Chirps:Consensus:Voters:0=solo", "--Chirps:Consensus:Voters:1=other");

        var locking = new Following(["lock", "job", "--node", silo.Address, "--", "true"]);

        await locking.Begun;
        locking.Interrupt();
        await locking.Ended;
        Assert.StartsWith("chirps: still waiting: waiting for other", locking.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bootstrap")]
    [InlineData("found")]
    [Expects(LogEvent.VotersFoundedByOperator)]
    public async Task A_node_names_the_voters_that_it_waits_for_and_an_operator_can_override_that(string command)
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync("--Chirps:Consensus:Voters:0=solo", "--Chirps:Consensus:Voters:1=other", "--Chirps:Consensus:LeaseTime=500ms");
        await silo.RunAsync("leases", "revoke", "any"); // the first use
        await MeshFixture.Eventually("the node waits", async () => (await silo.RunAsync("leases")).Output.StartsWith("Leases are not available: waiting for other:", StringComparison.Ordinal));

        var (founded, again) = (await silo.RunAsync("leases", command), await silo.RunAsync("leases", command, "--yes"));

        Assert.Equal((ExitCode.Ok, ExitCode.Failed), (founded.Code, again.Code));
        await MeshFixture.Eventually("the node votes", async () => (await silo.RunAsync("leases")).Output.StartsWith("No lease is held. Voters: solo", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_that_has_not_joined_does_not_claim_that_there_are_no_leases()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync($"--Chirps:Mesh:Seeds:Nodes:0=127.0.0.1:{DemoTools.FreePort.Take()}");

        var listed = await silo.RunAsync("leases");

        Assert.StartsWith("Leases are not available: this node has not joined the mesh", listed.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("leases recover")]
    [InlineData("leases recover --yes")]
    public async Task Recovery_is_refused_while_a_majority_works(string command)
    {
        await LockAsync("any", "true"); // creates the group

        var refused = await _silo.RunAsync(command.Split(' '));

        Assert.Equal((ExitCode.Failed, "chirps: a majority of the voters can be reached, so there is nothing to recover"), (refused.Code, refused.ErrorLine));
    }

    [Fact]
    public async Task Schedules_are_listed_and_the_overdue_ones_are_retired()
    {
        var store = _silo.Services.GetRequiredService<RunStore>();
        var (past, future) = (new DateTimeOffset(2020, 1, 1, 3, 0, 0, TimeSpan.Zero), new DateTimeOffset(2999, 1, 1, 3, 0, 0, TimeSpan.Zero));
        await store.AdvanceAsync("gone", new ScheduleProgress("0 0 3 * * * UTC", past, past.AddDays(1)), CancellationToken.None);
        await store.AdvanceAsync("used", new ScheduleProgress("0 0 3 1 1 * UTC", past, future), CancellationToken.None);
        await store.AdvanceAsync("running", new ScheduleProgress("0 0 3 * * * UTC", past, past.AddDays(1)).WithRun(past.AddDays(1), fence: 1), CancellationToken.None);

        var (retired, listed) = (await _silo.RunAsync("leases", "retire", "--overdue", "7d"), await _silo.RunAsync("leases", "schedules"));

        Assert.Equal("Retired 1 schedule.", retired.Output.Trim());
        Assert.Matches(@"^SCHEDULE .*\nrunning .* has begun .*\nused +2020-01-01 03:00:00Z +2999-01-01 03:00:00Z +0 0 3 1 1 \* UTC\s*$", listed.Output);
        Assert.Equal((ExitCode.Ok, ExitCode.Negative), ((await _silo.RunAsync("leases", "retire", "used")).Code, (await _silo.RunAsync("leases", "retire", "used")).Code));
    }

    private Task<Typed> LockAsync(string name, string script, params string[] options)
        => RunningSilo.TypeAsync(CancellationToken.None, ["lock", name, "--node", _silo.Address, .. options, "--", "sh", "-c", script]);
}

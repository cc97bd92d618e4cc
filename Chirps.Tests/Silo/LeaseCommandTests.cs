using Chirps.Silo.Commands;
using Chirps.Tests.Consensus;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>The commands for leases: <c>chirps lock</c> for programs, <c>chirps leases</c> for operators.</summary>
[NeedsLinux]
public sealed class LeaseCommandTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public Task InitializeAsync() => _silo.StartAsync($"--Chirps:Consensus:LeaseTime={ConsensusMesh.LongLease}");

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    public async Task A_program_runs_while_the_lease_is_held_and_its_exit_code_comes_back()
    {
        var file = Path.Combine(_silo.Directory, "fence");

        var done = await LockAsync("nightly", $"echo $CHIRPS_LEASE $CHIRPS_FENCE > {file}; exit 7");

        Assert.Equal((7, ""), (done.Code, done.Error));
        Assert.Matches("^nightly [0-9]+$", (await File.ReadAllTextAsync(file)).Trim());
        await MeshFixture.Eventually("the lease is released", async () => (await _silo.RunAsync("leases")).Output.StartsWith("No lease is held. Voters: solo", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Only_one_program_runs_at_a_time_and_a_revoked_lease_ends_it()
    {
        var first = LockAsync("nightly", "sleep 300");
        await MeshFixture.Eventually("the lease is held", async () => (await _silo.RunAsync("leases")).Output.Contains("nightly", StringComparison.Ordinal));

        var second = await LockAsync("nightly", "true", "--wait", "0s");
        var revoked = await _silo.RunAsync("leases", "revoke", "nightly");

        Assert.Equal((ExitCode.Negative, "chirps: another process holds the lease 'nightly'"), (second.Code, second.ErrorLine));
        Assert.Equal(ExitCode.Ok, revoked.Code);
        Assert.Equal((ExitCode.Failed, "chirps: the lease 'nightly' was lost; sh was stopped"), ((await first).Code, (await first).ErrorLine));
        Assert.Equal(ExitCode.Negative, (await _silo.RunAsync("leases", "revoke", "nightly")).Code);
    }

    [Fact]
    public async Task A_revoked_lease_also_ends_the_processes_that_the_program_has_started()
    {
        var file = Path.Combine(_silo.Directory, "child");
        var locked = LockAsync("nightly", $"sh -c 'echo $$ > {file}.new; mv {file}.new {file}; exec sleep 300'; true");
        await MeshFixture.Eventually("the child runs", () => File.Exists(file));

        await _silo.RunAsync("leases", "revoke", "nightly");

        Assert.Equal(ExitCode.Failed, (await locked).Code);
        Assert.False(IsRunning((await File.ReadAllTextAsync(file)).Trim()));

        static bool IsRunning(string process)
        {
            try
            {
                return !File.ReadAllText($"/proc/{process}/stat").Contains(") Z ", StringComparison.Ordinal);
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task The_lease_is_kept_after_Ctrl_C_until_the_program_has_ended()
    {
        string File(string name) => Path.Combine(_silo.Directory, name);
        using var interrupt = new CancellationTokenSource();
        var first = LockAsync("nightly", $"trap 'touch {File("stopping")}; while [ ! -e {File("go")} ]; do sleep 0.02; done; exit 7' TERM; touch {File("started")}; while :; do sleep 0.02; done", interrupt.Token);
        await MeshFixture.Eventually("the program runs", () => System.IO.File.Exists(File("started")));

        await interrupt.CancelAsync();
        await MeshFixture.Eventually("the program cleans up", () => System.IO.File.Exists(File("stopping")));

        Assert.Equal(ExitCode.Negative, (await LockAsync("nightly", "true", "--wait", "0s")).Code);
        await System.IO.File.WriteAllTextAsync(File("go"), "");
        Assert.Equal(7, (await first).Code);
        Assert.Equal(ExitCode.Ok, (await LockAsync("nightly", "true")).Code);
    }

    [Fact]
    public async Task A_node_names_the_voters_that_it_waits_for_and_an_operator_can_override_that()
    {
        await using var silo = new RunningSilo();
        await silo.StartAsync("--Chirps:Consensus:Voters:0=solo", "--Chirps:Consensus:Voters:1=other", "--Chirps:Consensus:LeaseTime=500ms");
        await silo.RunAsync("leases", "revoke", "any"); // the first use
        await MeshFixture.Eventually("the node waits", async () => (await silo.RunAsync("leases")).Output.StartsWith("Leases are not available: waiting for other:", StringComparison.Ordinal));

        var (founded, again) = (await silo.RunAsync("leases", "found"), await silo.RunAsync("leases", "found"));

        Assert.Equal((ExitCode.Ok, ExitCode.Failed), (founded.Code, again.Code));
        await MeshFixture.Eventually("the node votes", async () => (await silo.RunAsync("leases")).Output.StartsWith("No lease is held. Voters: solo", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Recovery_is_refused_while_a_majority_works()
    {
        await LockAsync("any", "true"); // creates the group

        var refused = await _silo.RunAsync("leases", "recover");

        Assert.Equal((ExitCode.Failed, "chirps: a majority of the voters can be reached, so there is nothing to recover"), (refused.Code, refused.ErrorLine));
    }

    private Task<Typed> LockAsync(string name, string script, params string[] options) => LockAsync(name, script, CancellationToken.None, options);

    private Task<Typed> LockAsync(string name, string script, CancellationToken interrupt, params string[] options)
        => RunningSilo.TypeAsync(interrupt, ["lock", name, "--node", _silo.Address, .. options, "--", "sh", "-c", script]);
}

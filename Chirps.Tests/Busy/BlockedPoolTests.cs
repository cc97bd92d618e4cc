using Chirps.Tests.Node;
using Chirps.Tests.Silo;

namespace Chirps.Tests.Busy;

/// <summary>Applications whose thread pool is capped, and has no free thread.</summary>
[Trait("Group", "processes")]
public sealed class BlockedPoolTests : IDisposable
{
    private static readonly TimeSpan _runTimeout = TimeSpan.FromMinutes(2);

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-busy-").FullName;
    private readonly List<ProgramProcess> _programs = [];

    public void Dispose()
    {
        _programs.ForEach(static program => program.Dispose());
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    [NeedsQuic]
    public Task Leases_last_a_minute_and_through_an_election_over_QUIC_and_TCP() => Task.WhenAll(KeepsLeasesAsync("Ngtcp2"), KeepsLeasesAsync("Tcp"));

    [Fact]
    public async Task A_process_that_hangs_cancels_its_locks_says_why_and_takes_no_more()
    {
        var printed = await RunAsync(nameof(BusyProgram.Hang));

        Assert.Contains("canceled=True next=False", printed, StringComparison.Ordinal);
        Assert.Contains("the thread pool of this process has been blocked for 2 s", printed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(nameof(BusyProgram.Locks), "acquired=100")]
    [InlineData(nameof(BusyProgram.Cache), "evicted=True")]
    [InlineData(nameof(BusyProgram.ByteStream), "mebibytes=32")]
    public async Task Synchronous_calls_need_no_free_thread(string application, string result) => Assert.Contains(result, await RunAsync(application), StringComparison.Ordinal);

    [Fact]
    public async Task A_consumer_whose_handler_blocks_the_pool_finishes_with_a_longer_claim()
    {
        var printed = await RunAsync(nameof(BusyProgram.Consumer));

        Assert.Contains("handled=True", printed, StringComparison.Ordinal);
        Assert.Contains("They continue with a claim timeout of 16 s", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_member_does_not_take_a_key_while_its_handler_waits_in_a_blocked_process()
    {
        var next = Start(_directory, [nameof(BusyProgram.NextOwner)]);
        var seed = $"--Chirps:Mesh:Seeds:Nodes:0={(await next.ReadyAsync())["mesh"]}";

        _ = Start(_directory, [nameof(BusyProgram.BlockingOwner), seed, "--Chirps:Mesh:NodeId=b", "--Chirps:Backends:Iggy:Host=false"]);

        await next.ExitCodeAsync(_runTimeout);
        Assert.Contains("overlaps=False", next.Printed, StringComparison.Ordinal);
    }

    [Fact]
    [NeedsLinux]
    public async Task A_restarted_consumer_does_not_wait_for_the_longer_claim_of_its_former_process()
    {
        var crashed = Start(_directory, [nameof(BusyProgram.StuckConsumer), "--Chirps:Backends:Iggy:ClaimTimeout=120s"]);
        await AllPrintAsync([crashed], "handling");
        crashed.Kill();
        await crashed.ExitCodeAsync(_runTimeout);

        var restarted = Start(_directory, [nameof(BusyProgram.StuckConsumer)]);

        await AllPrintAsync([restarted], "handling");
    }

    private static bool Has(ProgramProcess program, string text) => program.Printed.Contains(text, StringComparison.Ordinal);

    private static async Task AllPrintAsync(ProgramProcess[] programs, string text)
    {
        await MeshFixture.Eventually(text, () => programs.All(program => Has(program, text))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.All(programs, program => Assert.True(Has(program, text), $"Expected '{text}' in:\n{program.Printed}"));
    }

    private async Task KeepsLeasesAsync(string provider)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_directory, provider)).FullName;
        string[] shared = [$"--Chirps:Backends:Quic:Provider={provider}", "--Chirps:Consensus:LeaseTime=10s", .. "abc".Select(static (name, index) => $"--Chirps:Consensus:Voters:{index}={name}")];
        var first = Start(folder, [nameof(BusyProgram.Voter), .. shared]);
        var seed = $"--Chirps:Mesh:Seeds:Nodes:0={(await first.ReadyAsync())["mesh"]}";
        ProgramProcess[] voters = [first, .. "bc".Select(name => Start(folder, [nameof(BusyProgram.Voter), .. shared, seed, $"--Chirps:Mesh:NodeId={name}"]))];
        await AllPrintAsync(voters, "acquired");
        await File.WriteAllTextAsync(Path.Combine(folder, BusyProgram.BlockFile), "");
        await AllPrintAsync(voters, "blocked ");

        // On a busy machine, an election may be in progress already.
        var leader = voters.FirstOrDefault(static voter => Has(voter, "blocked leader"), first);
        leader.Kill();

        var others = voters.Except([leader]).ToArray();
        await AllPrintAsync(others, "halfway");
        await AllPrintAsync(others, "lost=False next=True");
    }

    private async Task<string> RunAsync(string application)
    {
        var program = Start(_directory, [application]);
        await program.ExitCodeAsync(_runTimeout);
        return program.Printed;
    }

    private ProgramProcess Start(string folder, string[] arguments)
    {
        var program = new ProgramProcess(typeof(BusyProgram).Assembly.Location, folder, environment: null, arguments);
        lock (_programs)
        {
            _programs.Add(program);
        }

        return program;
    }
}

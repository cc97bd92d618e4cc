using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using Chirps.Consensus.Schedules;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>The command <c>chirps lock</c>. <see cref="LockFaultTests"/> has the cases in which it or its node is killed.</summary>
[NeedsLinux]
[SupportedOSPlatform("linux")]
[Trait("Group", "processes")]
public sealed class LockCommandTests(LeaseSilo node) : IClassFixture<LeaseSilo>, IDisposable
{
    private readonly string _name = $"job-{Guid.NewGuid()}";
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-lock-").FullName;

    public static TheoryData<string> Names => ["@daily", "a/../b/.", "..", "100%25 +&=#?", " ", "lock", "red\e[31m\nline", new string('夜', 1000)];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("exit 7", 7)]
    [InlineData("kill -KILL $$", 137)]
    public async Task A_program_runs_while_the_lease_is_held_and_its_exit_code_comes_back(string end, int code)
    {
        var done = await LockAsync($"echo $CHIRPS_LEASE $CHIRPS_FENCE > fence; {end}");

        Assert.Equal((code, ""), (done.Code, done.Error));
        Assert.Matches($"^{_name} [0-9]+$", Read("fence"));
        await MeshFixture.Eventually("the lease is released", () => node.IsFreeAsync(_name));
    }

    [Fact]
    public async Task Only_one_program_runs_at_a_time_and_a_revoked_lease_ends_it()
    {
        var first = LockAsync("touch started; sleep 300");
        await ExistsAsync("started");

        var second = await LockAsync("true", "--wait", "0s");
        var third = await LockAsync("true", "--wait", "0s", "--taken-code", "75");
        var revoked = await node.Silo.RunAsync("leases", "revoke", _name);

        Assert.Equal((ExitCode.Negative, $"chirps: another process holds the lease '{_name}'"), (second.Code, second.ErrorLine));
        Assert.Equal((75, ExitCode.Ok), (third.Code, revoked.Code));
        Assert.Equal((ExitCode.Failed, $"chirps: the lease '{_name}' was lost; sh was stopped. Cause: it was revoked"), ((await first).Code, (await first).ErrorLine));
        await MeshFixture.Eventually("the lease is released", () => node.IsFreeAsync(_name));
        Assert.Equal(ExitCode.Negative, (await node.Silo.RunAsync("leases", "revoke", _name)).Code);
    }

    [Fact]
    public async Task A_revoked_lease_also_ends_orphans_and_processes_in_other_groups_and_sessions()
    {
        var locked = LockAsync($"({Sleeper("orphan")} &); timeout 300 {Sleeper("group")} & (setsid {Sleeper("session")} &); sleep 300");
        string[] children = ["orphan", "group", "session"];
        await Task.WhenAll(children.Select(ExistsAsync));

        await node.Leases.RevokeAsync(_name);

        Assert.Equal(ExitCode.Failed, (await locked).Code);
        Assert.DoesNotContain(children, IsRunning);
    }

    [Fact]
    public async Task Processes_that_the_program_leaves_behind_are_stopped_unless_they_have_their_own_session()
    {
        var done = await LockAsync($"({Sleeper("job")} &); (setsid {Sleeper("server")} >/dev/null 2>&1 &); until [ -e job ] && [ -e server ]; do sleep 0.02; done; exit 7");

        using var server = Process.GetProcessById(int.Parse(Read("server"), CultureInfo.InvariantCulture));
        var running = (Job: IsRunning("job"), Server: IsRunning("server"));
        server.Kill();
        Assert.Equal((false, true), running);
        Assert.Equal(7, done.Code);
        Assert.StartsWith("chirps: warning: sh left processes running, which were stopped", done.ErrorLine, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_lease_is_kept_after_Ctrl_C_until_the_program_has_ended()
    {
        using var interrupt = new CancellationTokenSource();
        var first = LockAsync("trap 'touch stopping; while [ ! -e go ]; do sleep 0.02; done; exit 7' TERM; touch started; while :; do sleep 0.02; done", interrupt.Token);
        await ExistsAsync("started");

        await interrupt.CancelAsync();
        await ExistsAsync("stopping");

        Assert.Equal(ExitCode.Negative, (await LockAsync("true", "--wait", "0s")).Code);
        await File.WriteAllTextAsync(Path.Combine(_directory, "go"), "");
        Assert.Equal(7, (await first).Code);
        Assert.Equal(ExitCode.Ok, (await LockAsync("true")).Code);
    }

    [Fact]
    public async Task A_program_that_ignores_SIGTERM_is_killed_after_the_grace_time()
    {
        using var interrupt = new CancellationTokenSource();
        var locked = LockAsync("trap '' TERM; touch started; sleep 300", interrupt.Token, "--grace", "500ms");
        await ExistsAsync("started");
        var watch = Stopwatch.StartNew();

        await interrupt.CancelAsync();

        Assert.Equal(137, (await locked).Code);
        Assert.InRange(watch.Elapsed, TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(50)); // the default is a minute
    }

    [Fact]
    public async Task The_program_does_not_inherit_an_ignored_SIGPIPE()
    {
        await LockAsync("{ yes; echo $? > code; } | head -n 1 > /dev/null");

        Assert.Equal("141", Read("code"));
    }

    [Fact]
    public async Task With_a_period_only_one_of_three_callers_runs_the_program()
    {
        var all = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => LockAsync("echo run >> runs", "--once-per", "20h")));
        var later = await LockAsync("echo run >> runs", "--once-per", "20h", "--taken-code", "75");

        Assert.Equal("run", Read("runs"));
        Assert.Equal([0, 0, 0, 75], all.Append(later).Select(static one => one.Code));
        Assert.Matches($"^chirps: skipped: '{_name}' ran on solo at [-0-9]+ [:0-9]+Z, less than 20 hours ago$", later.ErrorLine);
    }

    [Fact]
    public async Task The_program_runs_again_when_the_period_is_over()
    {
        await LockAsync("true", "--once-per", "1s");

        await MeshFixture.Eventually("it runs again", async () => (await LockAsync("exit 7", "--once-per", "1s")).Code == 7);
    }

    [Theory]
    [InlineData(1, ExitCode.Ok, 7)]
    [InlineData(-1, ExitCode.Negative, 0)]
    public async Task Rewind_forgets_a_run_only_if_it_is_in_the_future(int hours, int codeOfRewind, int codeOfLock)
    {
        await node.Silo.Services.GetRequiredService<RunStore>().AdvanceAsync(_name, new LastRun(DateTimeOffset.UtcNow.AddHours(hours), "other"), CancellationToken.None);

        var rewound = await node.Silo.RunAsync("leases", "rewind", _name);

        Assert.Equal((codeOfRewind, codeOfLock), (rewound.Code, (await LockAsync("exit 7", "--once-per", "20h")).Code));
    }

    [Fact]
    public async Task A_run_that_fails_or_is_stopped_does_not_count_for_the_period()
    {
        using var interrupt = new CancellationTokenSource();
        var failed = await LockAsync("exit 7", "--once-per", "20h");
        var stopped = LockAsync("trap 'exit 0' TERM; touch started; while :; do sleep 0.02; done", interrupt.Token, "--once-per", "20h");
        await ExistsAsync("started");
        await interrupt.CancelAsync();

        Assert.Equal((7, 0), (failed.Code, (await stopped).Code));
        Assert.Equal(9, (await LockAsync("exit 9", "--once-per", "20h")).Code);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_name_means_the_same_in_the_API_and_in_every_command(string name)
    {
        await using var lease = await node.Leases.AcquireAsync(name);

        var taken = await RunningSilo.TypeAsync(CancellationToken.None, "lock", name, "--node", node.Silo.Address, "--wait", "0s", "--", "true");
        var json = await node.Silo.RunAsync("leases", "--json");
        var table = await node.Silo.RunAsync("leases");
        var revoked = await node.Silo.RunAsync("leases", "revoke", name);

        Assert.Equal((ExitCode.Negative, ExitCode.Ok), (taken.Code, revoked.Code));
        Assert.Contains(name, json.Json.GetProperty("leases").EnumerateArray().Select(static one => one.GetProperty("name").GetString()));
        Assert.DoesNotContain(taken.ErrorLine + Assert.Single(revoked.Lines) + string.Concat(table.Lines) + json.Output.TrimEnd(), char.IsControl);
    }

    [Fact]
    public async Task PATH_is_searched_before_the_working_directory()
    {
        WriteProgram("true", "exit 9");
        WriteProgram("only-here", "exit 8");

        using var inPath = new ProgramProcess(_directory, null, "lock", _name, "--node", node.Silo.Address, "--", "true");
        using var onlyHere = new ProgramProcess(_directory, null, "lock", _name, "--node", node.Silo.Address, "--", "only-here");

        Assert.Equal((0, ""), (await inPath.ExitCodeAsync(), inPath.Printed));
        Assert.Equal((8, "chirps: warning: only-here is not in PATH, so ./only-here is used"), (await onlyHere.ExitCodeAsync(), onlyHere.Printed));
    }

    [Theory]
    [InlineData("no-such-program", "no such program in PATH or in the working directory")]
    [InlineData("/no/such/program", "No such file or directory")]
    [InlineData("/etc/passwd", "Permission denied")]
    public async Task A_program_that_cannot_be_started_gives_exit_code_2_and_leaves_the_lease_free(string program, string reason)
    {
        var typed = await RunningSilo.TypeAsync(CancellationToken.None, "lock", _name, "--node", node.Silo.Address, "--grace", "5m", "--", program);

        Assert.Equal((ExitCode.Usage, $"chirps: {program}: {reason}"), (typed.Code, typed.ErrorLine));
        await MeshFixture.Eventually("the lease is released", () => node.IsFreeAsync(_name));
    }

    [Theory]
    [InlineData("--grace", "6m", "--grace takes a time from 0s to 5m, not '6m'.")]
    [InlineData("--once-per", "0s", "--once-per takes a time from 1s to 3650d, not '0s'.")]
    [InlineData("--once-per", "daily", "--once-per takes a time from 1s to 3650d, not 'daily'.")]
    [InlineData("--taken-code", "256", "--taken-code takes a number from 0 to 255, not '256'.")]
    public async Task An_invalid_option_is_refused(string option, string value, string error)
    {
        var typed = await LockAsync("true", option, value);

        Assert.Equal(ExitCode.Usage, typed.Code);
        Assert.Contains(error, typed.ErrorLine, StringComparison.Ordinal);
    }

    /// <summary>Returns a command that writes its process id to a file, and sleeps.</summary>
    private static string Sleeper(string file) => $"sh -c 'echo $$ > {file}.new; mv {file}.new {file}; exec sleep 300'";

    private bool IsRunning(string file)
    {
        try
        {
            return !File.ReadAllText($"/proc/{Read(file)}/stat").Contains(") Z ", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    private void WriteProgram(string name, string script)
    {
        var path = Path.Combine(_directory, name);
        File.WriteAllText(path, $"#!/bin/sh\n{script}\n");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    private string Read(string file) => File.ReadAllText(Path.Combine(_directory, file)).Trim();

    private Task ExistsAsync(string file) => MeshFixture.Eventually($"the program has written '{file}'", () => File.Exists(Path.Combine(_directory, file)));

    private Task<Typed> LockAsync(string script, params string[] options) => LockAsync(script, CancellationToken.None, options);

    private Task<Typed> LockAsync(string script, CancellationToken interrupt, params string[] options)
        => RunningSilo.TypeAsync(interrupt, ["lock", _name, "--node", node.Silo.Address, .. options, "--", "sh", "-c", $"cd {_directory}; {script}"]);
}

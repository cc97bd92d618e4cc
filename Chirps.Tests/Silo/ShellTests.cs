using System.Diagnostics;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>The program in shell scripts: pipes, closed and full streams, signals, locales and special files.</summary>
[NeedsLinux]
[Trait("Group", "faults")]
public sealed class ShellTests(LeaseSilo node) : IClassFixture<LeaseSilo>, IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-shell-").FullName;

    /// <summary>The message is larger than the buffer of a pipe. Its id makes the node store it once.</summary>
    public async Task InitializeAsync()
        => Assert.Equal(ExitCode.Ok, (await node.Silo.RunAsync("publish", "large", new string('x', 300_000), "--key", "k", "--id", "57c826e4-e424-cfa7-0000-000000000001")).Code);

    public Task DisposeAsync()
    {
        Directory.Delete(_directory, recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>The script reads one byte, so the command then waits for its reader, or for the node.</summary>
    [Theory]
    [InlineData("replay large", "TERM", ExitCode.Interrupted)]
    [InlineData("replay large --follow", "HUP", ExitCode.Interrupted)]
    [InlineData("iggy backup -", "TERM", ExitCode.Interrupted)]
    [InlineData("subscribe t --count 2", "TERM", ExitCode.Interrupted)]
    [InlineData("subscribe t", "HUP", ExitCode.Ok)]
    public async Task A_signal_ends_a_command_and_an_incomplete_result_is_no_success(string command, string signal, int code)
        => Assert.Equal(code, (await RunAsync($"chirps {command} >pipe 2>&1 & exec 3<pipe; read -rN1 -u3; kill -{signal} $!; wait $!")).Code);

    /// <summary>The script writes more than the pipe holds, so the command is reading when the signal arrives.</summary>
    [Theory]
    [InlineData("publish c <pipe")]
    [InlineData("publish c --file pipe")]
    [InlineData("iggy restore - --data restored <pipe")]
    public async Task A_signal_ends_a_command_that_waits_for_input(string command)
    {
        await node.Silo.RunAsync("iggy", "backup", Path.Combine(_directory, "backup"));

        var typed = await RunAsync($"chirps {command} & exec 3>pipe; head -c 200000 backup >&3; kill $!; wait $!");

        // The second code is that of SIGTERM before the command has registered for it.
        Assert.True(typed is { Code: ExitCode.Interrupted or 143, Output: "", Error: "" }, $"{typed.Code}: {typed.Output}{typed.Error}");
    }

    [Theory]
    [InlineData("chirps replay large | head -c1", ExitCode.OutputClosed, "")]
    [InlineData("chirps subscribe t 2>&1 | head -1", ExitCode.OutputClosed, "")]
    [InlineData("chirps members | true", ExitCode.Ok, "")]
    [InlineData("chirps iggy backup - | head -c1", ExitCode.Failed, "Discard the output")]
    [InlineData("chirps replay large --follow >/dev/full", ExitCode.Failed, "standard output cannot be written")]
    [InlineData("chirps --help >&-", ExitCode.Failed, "standard output cannot be written")]
    [InlineData("chirps unknown 2>/dev/full", ExitCode.Usage, "")]
    [InlineData("chirps unknown >&- 2>&-", ExitCode.Usage, "")]
    [InlineData("true | chirps publish c", ExitCode.Ok, "standard input is empty")]
    [InlineData("chirps publish c -", ExitCode.Ok, "use --file -")]
    [InlineData("chirps publish c x --key --json", ExitCode.Ok, "'--json' is used as the value of --key")]
    [InlineData(@"chirps publish c $'caf\xe9'", ExitCode.Usage, "not UTF-8")]
    [InlineData("chirps state set k €\uFFFD && env LC_ALL=en_US.ISO-8859-1 dotnet \"$0\" state get k | grep €\uFFFD", ExitCode.Ok, "")]
    [InlineData(@"export Chirps__Mesh__Zone=$'a\r'; chirps --version", ExitCode.Ok, "carriage return")]
    [InlineData(@"printf '#!/bin/sh\r\n' >job; chmod +x job; chirps lock crlf ./job", ExitCode.Usage, "CRLF")]
    [InlineData("echo true >job; chmod +x job; chirps lock plain ./job", ExitCode.Usage, "#!/bin/sh")]
    [InlineData("chirps iggy backup pipe", ExitCode.Usage, "not a file")]
    [InlineData("mknod device c 1 3 2>log || mkfifo device; ln -s device link; chirps iggy backup link", ExitCode.Usage, "not a file")]
    [InlineData("chirps iggy backup /proc/self/fd/1 >file", ExitCode.Usage, "descriptor")]
    [InlineData("chirps keys new --file keys && ln -s keys link && chirps keys new --file link && test -L link", ExitCode.Ok, "")]
    public async Task A_script_gets_a_true_exit_code_and_at_most_one_line_of_explanation(string script, int code, string error)
    {
        var typed = await RunAsync(script);

        Assert.True(typed.Code == code, $"{typed.Code}: {typed.Error}");
        Assert.Equal(error.Length == 0 ? 0 : 1, typed.Error.Count(static letter => letter == '\n'));
        Assert.Contains(error, typed.Error, StringComparison.Ordinal);
    }

    private async Task<Typed> RunAsync(string script)
    {
        // An alias, because a function in the background would get the signals instead of the program.
        const string Prelude = """
            set -o pipefail; shopt -s expand_aliases; mkfifo pipe
            alias chirps='env --default-signal dotnet "$0"'
            """;
        using var shell = Process.Start(new ProcessStartInfo("bash", ["-c", $"{Prelude}\n{script}", typeof(CommandTree).Assembly.Location])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _directory,
            Environment = { ["CHIRPS_NODE"] = node.Silo.Address },
        })!;
        try
        {
            var printed = await Task.WhenAll(shell.StandardOutput.ReadToEndAsync(), shell.StandardError.ReadToEndAsync()).WaitAsync(MeshFixture.WaitTimeout);
            await shell.WaitForExitAsync();
            return new Typed(shell.ExitCode, printed[0], printed[1]);
        }
        finally
        {
            shell.Kill(entireProcessTree: true);
        }
    }
}

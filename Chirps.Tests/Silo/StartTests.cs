using System.Diagnostics;
using Chirps.Silo.Commands;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Silo;

/// <summary>Console output during the start.</summary>
public sealed class StartTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-start-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("a", "", "Chirps:Mesh:NodeId: another process runs node 'a' ")]
    [InlineData("b", "Chirps:Mesh:ListenAddress", "Chirps:Mesh:ListenAddress: cannot listen on ")]
    [InlineData("b", "Chirps:Silo:HttpAddress", "Chirps:Silo:HttpAddress: cannot listen on ")]
    [NeedsLinux]
    [NeedsQuic]
    [Trait("Group", "waits")]
    public async Task A_resource_used_by_another_process_is_reported_in_one_line(string name, string taken, string problem)
    {
        using var first = new ProgramProcess(_directory, null, ["run", .. SiloUnderTest.Arguments("a", _directory)]);
        var ready = await first.ReadyAsync();
        var address = taken == "Chirps:Silo:HttpAddress" ? new Uri(ready["http"]).Authority : ready["mesh"];

        using var second = new ProgramProcess(_directory, null, ["run", .. SiloUnderTest.Arguments(name, _directory), .. taken.Length > 0 ? [$"--{taken}={address}"] : Array.Empty<string>()]);

        Assert.Equal(RunCommand.ExitNotStarted, await second.ExitCodeAsync());
        var lines = second.Printed.Split('\n').Where(line => !line.Contains(" warn: Chirps.Node.MeshNode[2013] ", StringComparison.Ordinal)).ToList();
        Assert.StartsWith(problem, lines[^1], StringComparison.Ordinal);
        Assert.All(lines[..^1], line => Assert.Equal("The node cannot start:", line));
    }

    [ProgramTheory("unshare")]
    [InlineData(0)]
    [InlineData(20)]
    public async Task A_full_disk_is_reported_in_one_line(int kilobytesLeft)
    {
        // A small file system that only this process sees.
        const string Script = """mount -t tmpfs -o size=256k none "$1" && dd if=/dev/zero of="$1/fill" bs=1k count=$((256 - $2)) 2>/dev/null; shift 2; exec "$@" """;
        var disk = Directory.CreateDirectory(Path.Combine(_directory, "disk")).FullName;
        using var process = Process.Start(new ProcessStartInfo(
            "unshare",
            [
                "--map-root-user",
                "--mount",
                "sh",
                "-c",
                Script,
                "sh",
                disk,
                $"{kilobytesLeft}",
                "dotnet",
                typeof(CommandTree).Assembly.Location,
                "run",
                "--data",
                Path.Combine(disk, "data"),
                "--listen",
                "127.0.0.1:0",
                "--http",
                "127.0.0.1:0",
            ])
        { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var printed = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()).WaitAsync(MeshFixture.WaitTimeout);
        await process.WaitForExitAsync().WaitAsync(MeshFixture.WaitTimeout);

        Assert.Equal(RunCommand.ExitNotStarted, process.ExitCode);
        Assert.Equal(
            ["The node cannot start:", $"Chirps:Mesh:DataDirectory: {Path.Combine(disk, "data")} cannot be written: No space left on device"],
            string.Concat(printed).Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>For example, when a container runtime or a pager stops reading.</summary>
    [Fact]
    [NeedsLinux]
    [Trait("Group", "waits")]
    public async Task A_node_responds_although_its_log_is_not_read()
    {
        using var process = Process.Start(new ProcessStartInfo(
            "dotnet",
            [typeof(CommandTree).Assembly.Location, "run", .. SiloUnderTest.Arguments("a", _directory), "--Logging:LogLevel:Default=Trace", "--Chirps:Http:RequestBurst=100000"])
        { RedirectStandardOutput = true, WorkingDirectory = _directory })!;
        try
        {
            using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
            var line = "";
            while (!line.StartsWith(RunCommand.ReadyMark, StringComparison.Ordinal))
            {
                line = await process.StandardOutput.ReadLineAsync(timeout.Token) ?? throw new InvalidOperationException("The process has ended.");
            }

            using var http = new HttpClient { BaseAddress = new Uri(line.Split(" http=")[1].Split(' ')[0]), Timeout = MeshFixture.WaitTimeout };

            // Each request is logged in several lines: more than the pipe and the logger's queue hold.
            for (var request = 0; request < 400; request++)
            {
                Assert.Equal(System.Net.HttpStatusCode.OK, (await http.GetAsync("/healthz")).StatusCode);
            }
        }
        finally
        {
            process.Kill();
        }
    }

    [ProgramTheory("unshare")]
    [InlineData("run")]
    [Trait("Group", "waits")]
    public async Task A_node_starts_where_no_file_can_be_watched(string command)
    {
        const string Script = """echo 0 > /proc/sys/user/max_inotify_instances && exec "$@" """;
        using var process = Process.Start(new ProcessStartInfo(
            "unshare",
            ["--map-root-user", "sh", "-c", Script, "sh", "dotnet", typeof(CommandTree).Assembly.Location, command, .. SiloUnderTest.Arguments("a", _directory)])
        { RedirectStandardOutput = true, WorkingDirectory = _directory })!;
        try
        {
            using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
            var printed = new List<string>();
            while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line && !line.StartsWith(RunCommand.ReadyMark, StringComparison.Ordinal))
            {
                printed.Add(line);
            }

            Assert.False(process.HasExited, string.Join('\n', printed));
        }
        finally
        {
            process.Kill();
        }
    }
}

/// <summary>Orleans warns of slow turns if other tests take the processors during the start.</summary>
[Collection(TimingGroup.Name)]
public sealed class HealthyStartTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-start-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [NeedsQuic]
    public async Task A_healthy_node_prints_three_lines_and_only_warns_about_its_certificate()
    {
        using var node = new ProgramProcess(_directory, null, "run", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--Chirps:Silo:Dashboard=false");

        await node.ReadyAsync();

        var lines = node.Printed.Split('\n');
        Assert.Equal(["Chirps.Node.MeshNode[2013]"], lines.Where(line => line.Contains(" warn: ", StringComparison.Ordinal)).Select(line => line.Split(' ')[2]));
        Assert.Equal(
            ["Chirps.Node.MeshNode[2013]", "Chirps.Node.MeshNode[2010]", "ready:"],
            lines.Select(static line => line.Split(' ')).Select(static words => words[0] == "chirps" ? words[1] : words[2]));
        Assert.True(File.Exists(Path.Combine(_directory, "run", ".gitignore")));
    }
}

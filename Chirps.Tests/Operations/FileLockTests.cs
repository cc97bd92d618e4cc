using Chirps.Engine.Membership;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Chirps.Silo.Commands;
using Chirps.Tests.Silo;
using DemoTools;

namespace Chirps.Tests.Operations;

/// <summary>Processes whose runtime takes no file locks, or whose file system has none.</summary>
[Trait("Group", "processes")]
[NeedsLinux]
public sealed class FileLockTests : IDisposable
{
    private static readonly Dictionary<string, string?> _withoutLocking = new() { ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = "1" };

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-locks-").FullName;

    private string[] Run =>
    [
        "run", "--Chirps:Mesh:NodeId=a", "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:DataDirectory={_directory}", "--Chirps:Silo:HttpAddress=127.0.0.1:0",
        $"--Chirps:Silo:SiloPort={FreePort.Take()}", $"--Chirps:Silo:GatewayPort={FreePort.Take()}",
    ];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_node_without_the_locks_of_the_runtime_keeps_out_a_second_one_a_check_and_a_released_version()
    {
        using var first = new ProgramProcess(_directory, _withoutLocking, Run);
        await first.ReadyAsync();

        using var second = new ProgramProcess(_directory, _withoutLocking, Run);
        using var check = new ProgramProcess(_directory, _withoutLocking, "data", "check", _directory);

        Assert.Equal((ExitCode.Usage, ExitCode.Usage), (await second.ExitCodeAsync(), await check.ExitCodeAsync()));
        Assert.Contains("another process runs node 'a'", second.Printed, StringComparison.Ordinal);
        Assert.Contains("Stop its node first", check.Printed, StringComparison.Ordinal);

        // Released versions lock like this.
        Assert.Throws<IOException>(() => File.Open(NodeClaim.PathOf(_directory, MemberId.Parse("a")), FileMode.Open, FileAccess.ReadWrite, FileShare.None));
    }

    [Fact]
    public async Task A_server_without_the_locks_of_the_runtime_does_not_open_a_store_that_is_in_use()
    {
        await using var held = Storage.Lock(_directory);
        var password = Path.Combine(_directory, "password");
        await File.WriteAllTextAsync(password, "secret");

        using var server = new ProgramProcess(_directory, _withoutLocking, "iggy", "serve", "--listen", "127.0.0.1:0", "--data", _directory, "--password-file", password);

        Assert.NotEqual(ExitCode.Ok, await server.ExitCodeAsync());
        Assert.Contains("another process uses this store", server.Printed, StringComparison.Ordinal);
    }

    [Fact]
    [NeedsStrace]
    public async Task A_node_warns_where_the_file_system_cannot_lock()
    {
        string[] failing = ["-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=flock", "-e", "inject=flock:error=ENOLCK"];
        using var node = ExternalProgram.Start("strace", [.. failing, "dotnet", typeof(ExitCode).Assembly.Location, .. Run]);
        try
        {
            string? line;
            do
            {
                line = await node.StandardOutput.ReadLineAsync().WaitAsync(Quic.Expect.WaitTimeout);
            }
            while (line is not null && !line.Contains("[2050]", StringComparison.Ordinal));

            Assert.Contains("its file system cannot lock (No locks available)", line, StringComparison.Ordinal);
        }
        finally
        {
            node.Kill(entireProcessTree: true);
            await node.WaitForExitAsync();
        }
    }
}

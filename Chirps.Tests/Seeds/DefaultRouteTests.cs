using System.Diagnostics;
using Chirps.Silo.Commands;
using Chirps.Tests.Credentials;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Seeds;

/// <summary>The program without an address, in a read-only working directory and a new network namespace. No store runs there.</summary>
[Trait("Group", "processes")]
public sealed class DefaultRouteTests : IDisposable
{
    private const string Addresses = "ip link set lo up && ip addr add 10.77.0.2/32 dev lo && ip addr add 10.77.0.3/32 dev lo";

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-route-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [ProgramTheory("ip")]
    [InlineData("ip route add default dev lo src 10.77.0.3", "listens on 0.0.0.0:42000", "mesh=10.77.0.3:42000")]
    [InlineData("true", "Chirps:Mesh:AdvertiseAddress", "no default route")]
    public async Task A_node_announces_the_source_address_of_its_default_route(string route, string first, string second)
    {
        var script = $"""{Addresses} && {route} && mkdir app && mount -t tmpfs -o ro none app && cd app && exec "$@" 2>&1""";
        string[] program = ["dotnet", typeof(CommandTree).Assembly.Location, "run", "--Chirps:Mesh:Seeds:From=Store", "--Chirps:Backends:Iggy:Url=iggy://a:b@127.0.0.1:1"];
        var start = new ProcessStartInfo("unshare", ["--map-root-user", "--net", "--mount", "sh", "-c", script, "sh", .. program])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = _directory,
            Environment = { ["Chirps__Tls__CaSecret"] = Secrets.Create(), ["TMPDIR"] = _directory },
        };

        var printed = await ReadUntilStartedAsync(start);

        Assert.True(printed.Contains(first, StringComparison.Ordinal) && printed.Contains(second, StringComparison.Ordinal), printed);
        Assert.Single(Directory.GetFiles(_directory, "node-id", SearchOption.AllDirectories));
    }

    private static async Task<string> ReadUntilStartedAsync(ProcessStartInfo start)
    {
        using var process = Process.Start(start)!;
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        var printed = "";
        try
        {
            // The log has a separate thread, so its line can come after the mark.
            while (!HasStarted(printed) && await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
            {
                printed += $"{line}\n";
            }

            return printed;
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync();
        }
    }

    private static bool HasStarted(string printed)
        => printed.Contains(RunCommand.ReadyMark, StringComparison.Ordinal) && printed.Contains("listens on", StringComparison.Ordinal);
}

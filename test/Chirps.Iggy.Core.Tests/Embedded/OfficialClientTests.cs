using System.Diagnostics;
using Chirps.Tests.Operations;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>The embedded server against an official client that uses all server features: the Rust SDK 0.11.1-edge.9 with protocol 0.12.2.</summary>
public sealed class OfficialClientTests
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(3);

    [OfficialClientFact]
    public async Task An_official_client_can_use_all_features()
    {
        await using var kit = await ServerKit.StartAsync(options => options with { Password = "iggy" });
        var program = Path.Combine(kit.Options.DataDirectory, "iggy-client");

        var lines = await RunAsync(program, kit.Server.LocalEndPoint.ToString());

        Assert.DoesNotContain(lines, line => line.StartsWith("FAIL", StringComparison.Ordinal));
        Assert.Equal(32, lines.Count(line => line.StartsWith("PASS", StringComparison.Ordinal)));
    }

    private static async Task<string[]> RunAsync(string program, string server)
    {
        using var timeout = new CancellationTokenSource(_timeout);
        // Another process writes the program: a file cannot be executed while this process has it open for writing, and a child process started by
        // any thread may inherit the handle.
        using (var unpacking = ExternalProgram.Start("sh", "-c", "xz -dkc \"$0\" >\"$1\" && chmod 500 \"$1\"", OfficialClientFactAttribute.Archive, program))
        {
            _ = await unpacking.FinishAsync("unpacking the client");
        }

        using var client = Process.Start(new ProcessStartInfo(program, [server]) { RedirectStandardOutput = true })!;
        var output = await client.StandardOutput.ReadToEndAsync(timeout.Token);
        await client.WaitForExitAsync(timeout.Token);
        return output.Split('\n');
    }
}

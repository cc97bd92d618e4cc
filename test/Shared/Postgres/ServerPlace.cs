using System.Diagnostics;
using DemoTools;

namespace Chirps.Tests.Postgres;

/// <summary>Where a server runs.</summary>
/// <param name="Address">The IP address on which it listens.</param>
/// <param name="Port">Its port.</param>
/// <param name="Launcher">The start of a command line that runs the rest there.</param>
internal sealed record ServerPlace(string Address, int Port, IReadOnlyList<string> Launcher)
{
    /// <summary>PostgreSQL and PgBouncer refuse to run as root.</summary>
    private const string Nobody = "65534";

    /// <summary>Variables for the programs that run there, each as <c>NAME=VALUE</c>.</summary>
    public IReadOnlyList<string> Variables { get; init; } = [];

    public string Host => $"{Address}:{Port}";

    public static ServerPlace OnLoopback() => new("127.0.0.1", FreePort.Take(), []);

    /// <summary>Lets the user of the servers write to a folder.</summary>
    public static Task HandOverAsync(string folder) => Environment.IsPrivilegedProcess ? RunToEndAsync(new ProcessStartInfo("chown", [$"{Nobody}:{Nobody}", folder])) : Task.CompletedTask;

    /// <summary>A process can end at any moment, so a missing one is no failure.</summary>
    public static Task SignalAsync(string signal, params IEnumerable<string> processes)
        => RunToEndAsync(new ProcessStartInfo("sh", ["-c", $"kill -{signal} \"$@\"", "kill", .. processes]), mayFail: true);

    /// <summary>Starts a program there, as the user of the servers, with its output in a file.</summary>
    public Process Start(string log, params string[] command) => Process.Start(AsServerUser(["sh", "-c", "exec \"$@\" >>\"$0\" 2>&1", log, .. command]))!;

    /// <summary>Runs a program there to its end, as the user of the servers.</summary>
    public Task RunAsync(params string[] command) => RunToEndAsync(AsServerUser(command));

    private static async Task RunToEndAsync(ProcessStartInfo start, bool mayFail = false)
    {
        (start.RedirectStandardOutput, start.RedirectStandardError) = (true, true);
        using var process = Process.Start(start)!;
        var texts = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        if (process.ExitCode != 0 && !mayFail)
        {
            throw new InvalidOperationException($"{start.FileName} {string.Join(' ', start.ArgumentList)} failed: {texts[1]}");
        }
    }

    private ProcessStartInfo AsServerUser(string[] command)
    {
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid", Nobody, "--regid", Nobody, "--clear-groups"] : [];
        string[] all = [.. Launcher, .. user, "env", .. Variables, .. command];
        return new ProcessStartInfo(all[0], all[1..]) { WorkingDirectory = "/" };
    }
}

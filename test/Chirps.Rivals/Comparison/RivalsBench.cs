using System.ComponentModel;
using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>The command <c>./chirps bench rivals [quick] [ROW...]</c>.</summary>
internal static class RivalsBench
{
    private static readonly string[] _rows = [.. MessageComparison.Names, .. DurableComparison.Names, StreamComparison.Name];

    public static async Task<int> RunAsync(string[] arguments)
    {
        string[] named = [.. arguments.Where(static argument => argument != "quick")];
        if (named.Except(_rows).Any())
        {
            await Console.Error.WriteLineAsync($"bench rivals [quick] [{string.Join(' ', _rows)}]");
            return 2;
        }

        var natsServer = Environment.GetEnvironmentVariable("CHIRPS_NATS_SERVER") ?? "nats-server";
        if (await VersionAsync(natsServer) is not { } version || version < new Version(2, 10))
        {
            await Console.Error.WriteLineAsync("This benchmark needs nats-server 2.10 or later, on the PATH or in CHIRPS_NATS_SERVER.");
            return 2;
        }

        var (rounds, seconds) = arguments.Contains("quick") ? (3, 0.7) : (5, 1.5);
        Machine.Print();
        Console.WriteLine($"nats-server {version}; {Bodies.Size} bytes; {rounds} rounds of {seconds} s. The ratio is the median of the rounds; above 1, Chirps is ahead.");
        Console.WriteLine("Processor time is per operation, in all processes of a system. Allocation is per operation, in the process that measures.");

        var directory = Directory.CreateTempSubdirectory("chirps-rivals-").FullName;
        var runner = new RowRunner(rounds, seconds);
        await CompareAsync(directory, natsServer, runner, named.Length == 0 ? _rows : named);
        if (runner.HasFailed)
        {
            Console.WriteLine($"\nThe logs are in {directory}.");
            return 1;
        }

        Directory.Delete(directory, recursive: true);
        return 0;
    }

    private static async Task CompareAsync(string directory, string natsServer, RowRunner runner, string[] names)
    {
        Contenders.CreateCertificate(directory);
        if (names.Intersect(MessageComparison.Names).Any())
        {
            using var contenders = new Contenders(directory, natsServer);
            await MessageComparison.RunAsync(contenders, runner, names);
        }

        if (names.Intersect(DurableComparison.Names).Any())
        {
            foreach (var syncs in (bool[])[true, false])
            {
                using var contenders = new Contenders(directory, natsServer);
                await DurableComparison.RunAsync(contenders, runner, names, syncs);
            }
        }

        if (names.Contains(StreamComparison.Name))
        {
            using var contenders = new Contenders(directory, natsServer);
            await StreamComparison.RunAsync(contenders, runner);
        }
    }

    private static async Task<Version?> VersionAsync(string natsServer)
    {
        try
        {
            // It prints, for example: nats-server: v2.10.27
            using var process = Process.Start(new ProcessStartInfo(natsServer, "--version") { RedirectStandardOutput = true })!;
            var printed = await process.StandardOutput.ReadToEndAsync();
            return Version.TryParse(printed[(printed.LastIndexOf('v') + 1)..].Split('-')[0], out var version) ? version : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}

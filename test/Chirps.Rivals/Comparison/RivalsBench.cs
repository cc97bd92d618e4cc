using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Chirps.Benchmarks.Loopback;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>The command <c>./chirps bench rivals [quick] [BYTES...] [ROW...]</c>.</summary>
internal static class RivalsBench
{
    /// <summary>The rows that need other servers than NATS, and run only if they are named.</summary>
    private static readonly string[] _optional = [HubComparison.Name, .. PostgresComparison.Names, OrderComparison.Name, ConsumerComparison.Name];

    private static readonly string[] _rows = [.. MessageComparison.Names, .. DurableComparison.Names, StreamComparison.Name];

    public static async Task<int> RunAsync(string[] arguments)
    {
        string[] named = [.. arguments.Where(static argument => argument != "quick" && SizeOf(argument) == 0)];
        int[] sizes = [.. arguments.Select(SizeOf).Where(static size => size > 0)];
        if (named.Except([.. _rows, .. _optional]).Any())
        {
            await Console.Error.WriteLineAsync($"bench rivals [quick] [BYTES from 16 to 100000...] [{string.Join(' ', _rows)} {string.Join(' ', _optional)}]");
            return 2;
        }

        if (await EthernetLoopback.TryRunAsync(arguments) is { } code)
        {
            return code;
        }

        var names = named.Length == 0 ? _rows : named;
        var natsServer = Environment.GetEnvironmentVariable("CHIRPS_NATS_SERVER") ?? "nats-server";
        var hasNats = Contenders.Baseline is not null || names.All(_optional.Contains) || await IsInstalledAsync(natsServer, new Version(2, 10), "CHIRPS_NATS_SERVER");
        var hasRedis = !names.Contains(HubComparison.Name) || await IsInstalledAsync(HubComparison.RedisServer, new Version(6, 0), "CHIRPS_REDIS_SERVER");
        if (!hasNats || !hasRedis)
        {
            return 2;
        }

        var (rounds, seconds) = arguments.Contains("quick") ? (3, 0.7) : (5, 1.5);
        Machine.Print();
        Console.WriteLine($"Loopback with an MTU of {EthernetLoopback.Mtu}; {rounds} rounds of {seconds} s. The ratio is the median of the rounds; above 1, Chirps is ahead.");
        Console.WriteLine("Processor time is per operation, in all processes of a system. Allocation is per operation, in the process that measures.");

        var directory = Directory.CreateTempSubdirectory("chirps-rivals-").FullName;
        var runner = new RowRunner(rounds, seconds);
        await CompareAsync(directory, natsServer, runner, names, sizes.Length > 0 ? sizes : [Bodies.DefaultSize, 4096, 65_536]);
        if (runner.HasFailed)
        {
            Console.WriteLine($"\nThe logs are in {directory}.");
            return 1;
        }

        Directory.Delete(directory, recursive: true);
        return 0;
    }

    /// <summary>Returns 0 unless the argument is a size that all systems accept with their defaults.</summary>
    private static int SizeOf(string argument) => int.TryParse(argument, out var size) && size is >= 16 and <= 100_000 ? size : 0;

    private static async Task CompareAsync(string directory, string natsServer, RowRunner runner, string[] names, int[] sizes)
    {
        Contenders.CreateCertificate(directory);
        if (names.Intersect(MessageComparison.Names).Any())
        {
            using var contenders = new Contenders(directory, natsServer);
            await MessageComparison.RunAsync(contenders, runner, names, sizes);
        }

        if (names.Intersect(DurableComparison.Names).Any())
        {
            foreach (var (size, syncs) in sizes.SelectMany(static size => new[] { (size, true), (size, false) }))
            {
                using var contenders = new Contenders(directory, natsServer);
                await DurableComparison.RunAsync(contenders, runner, names, syncs, size);
            }
        }

        if (names.Contains(StreamComparison.Name))
        {
            using var contenders = new Contenders(directory, natsServer);
            await StreamComparison.RunAsync(contenders, runner);
        }

        if (names.Contains(HubComparison.Name))
        {
            using var contenders = new Contenders(directory, natsServer);
            await HubComparison.RunAsync(contenders, runner);
        }

        foreach (var name in names.Intersect(PostgresComparison.Names))
        {
            await PostgresComparison.RunAsync(directory, runner, name);
        }

        if (names.Contains(OrderComparison.Name))
        {
            await OrderComparison.RunAsync(directory, runner);
        }

        if (names.Contains(ConsumerComparison.Name))
        {
            await ConsumerComparison.RunAsync();
        }
    }

    /// <summary>Prints the version of a server, or what is missing.</summary>
    private static async Task<bool> IsInstalledAsync(string server, Version oldest, string variable)
    {
        if (await VersionAsync(server) is not { } version || version < oldest)
        {
            await Console.Error.WriteLineAsync($"This benchmark needs {Path.GetFileName(server)} {oldest} or later, on the PATH or in {variable}.");
            return false;
        }

        Console.WriteLine($"{Path.GetFileName(server)} {version}");
        return true;
    }

    private static async Task<Version?> VersionAsync(string server)
    {
        try
        {
            // It prints, for example, "nats-server: v2.10.27" or "Redis server v=8.0.2 sha=00000000:0".
            using var process = Process.Start(new ProcessStartInfo(server, "--version") { RedirectStandardOutput = true })!;
            var printed = await process.StandardOutput.ReadToEndAsync();
            return Version.TryParse(Regex.Match(printed, @"\d+(\.\d+)+").Value, out var version) ? version : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}

using System.Diagnostics;
using Chirps.Benchmarks.Loopback;
using DemoTools;

namespace Chirps.Benchmarks.Idle;

/// <summary>What the start of <c>chirps</c> costs, for the build of this checkout and for published ones in turn.</summary>
internal static class StartBench
{
    private const int RoundCount = 5;

    /// <param name="published">Folders that <c>dotnet publish Chirps.Silo</c> has written.</param>
    public static async Task<int> RunAsync(string[] published)
    {
        // Installed programs have the runtime's default, which ./chirps changes.
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", null);
        Machine.Print();
        string[] folders = [AppContext.BaseDirectory, .. published];
        var results = await Rounds.TakeTurns<double[]>([.. folders.Select<string, Func<Task<double[]>>>(folder => () => MeasureAsync(Path.Combine(folder, "Chirps.Silo")))], RoundCount);

        Console.WriteLine();
        Console.WriteLine($"Seconds, the median of {RoundCount} rounds, and the ratio to the first row");
        Console.WriteLine($"  {"",-24} {"ready after",16} {"its processor",16} {"chirps status",16} {"chirps members",16}");
        foreach (var (name, rounds) in published.Prepend("this build").Zip(results))
        {
            var cells = Medians(rounds).Zip(Medians(results[0]), static (value, baseline) => IdleBench.Cell(value, baseline, "F2"));
            Console.WriteLine($"  {name,-24} {string.Join(' ', cells)}");
        }

        return 0;
    }

    private static IEnumerable<double> Medians(List<double[]> rounds) => rounds[0].Select((_, column) => Rounds.Median(rounds.Select(round => round[column])));

    private static async Task<double[]> MeasureAsync(string program)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-start-");
        string[] ports = ["--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", $"--Chirps:Silo:SiloPort={FreePort.Take()}", $"--Chirps:Silo:GatewayPort={FreePort.Take()}"];
        var watch = Stopwatch.StartNew();
        using var node = await ChildProcess.StartProgramAsync([program, "run", "--data", directory.FullName, "--log-level", "Error", .. ports], "chirps ready: ");
        try
        {
            var (ready, processor) = (watch.Elapsed.TotalSeconds, node.ProcessorTime.TotalSeconds);
            var url = node.Fields[^1]["http=".Length..];
            return [ready, processor, await SecondRunAsync(program, "status", url), await SecondRunAsync(program, "members", url)];
        }
        finally
        {
            node.Kill();
            directory.Delete(recursive: true);
        }
    }

    /// <summary>Times a command. Its first run is left out, because the node then compiles the answer.</summary>
    private static async Task<double> SecondRunAsync(string program, string command, string url)
    {
        await RunOnceAsync();
        var watch = Stopwatch.StartNew();
        await RunOnceAsync();
        return watch.Elapsed.TotalSeconds;

        async Task RunOnceAsync()
        {
            using var process = Process.Start(new ProcessStartInfo(program, [command, "--node", url]) { RedirectStandardOutput = true })!;
            var printed = await process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync();
            if (process.ExitCode != 0)
            {
                throw new InvalidOperationException($"chirps {command} failed: {printed}");
            }
        }
    }
}

using System.Globalization;
using Chirps.Benchmarks.Loopback;

namespace Chirps.Benchmarks.Transport;

/// <summary>Compares the current transport with another build of it, alternately in one run.</summary>
/// <remarks>A build of 0.1.0 or 0.2.0 uses ngtcp2 and GnuTLS of the machine, or those that the tests have fetched for such versions.</remarks>
internal static class TransportComparison
{
    private const int RoundCount = 5;

    private static readonly Figure[] _figures =
    [
        new("echo1", "64 bytes there and back, one core", "us", 0.65, "p50", "p99"),
        new("echo", "the same on all cores", "us", 0.75, "p50", "p99"),
        new("messages", "256-byte messages", "/s", 1),
        new("bulk", "bulk, default packets", "MB/s", 1.2),
        new("ethernet", "bulk, packets of at most 1,452 bytes", "MB/s", 1.6),
        new("connect", "connect to the first answer", "us", 0.75, "p50", "p99"),
        new("early", "early data in 200 quick reconnects", "of 200", 200),
        new("memory", "idle connection, both ends", "KiB", 0.76),
        new("urgent", "64 urgent bytes beside bulk", "us", 1, "p50", "p99"),
    ];

    /// <param name="library">The other build's Chirps.Quic.dll, 0.1.0 or later.</param>
    /// <param name="names">Figures to measure; none for all.</param>
    public static async Task<int> RunAsync(string library, IReadOnlyCollection<string> names)
    {
        Machine.Print();
        var directory = Path.Combine(Path.GetTempPath(), $"chirps-against-{Environment.ProcessId}");
        var program = Path.Combine(directory, "program");
        Environment.SetEnvironmentVariable("CHIRPS_QUIC_NATIVES", "system");
        Environment.SetEnvironmentVariable("LD_LIBRARY_PATH", Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "natives", "released")));
        Copy(AppContext.BaseDirectory, program);
        File.Copy(library, Path.Combine(program, "Chirps.Quic.dll"), overwrite: true);
        Certificates.Create(directory);
        var table = new GoalTable();
        try
        {
            foreach (var figure in _figures.Where(figure => names.Count == 0 || names.Contains(figure.Name)))
            {
                var rounds = await Rounds.TakeTurns([() => Measure(figure, program, directory), () => Measure(figure, AppContext.BaseDirectory, directory)], RoundCount);
                figure.Print(table, rounds[0], rounds[1]);
            }

            table.Summary();
            return 0;
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>Measures in a new process each time, because the cores that the system assigns to it affect the figure a lot.</summary>
    private static async Task<string[]> Measure(Figure figure, string program, string directory)
    {
        string[] through = figure.Name == "echo1" ? ["taskset", "-c", "0"] : [];
        using var process = await ChildProcess.StartProgramAsync([.. through, "dotnet", Path.Combine(program, "Chirps.Benchmarks.dll"), "transport-figures", directory]);
        await process.AskAsync(figure.Name); // until the JIT compiler is done
        return await process.AskAsync(figure.Name);
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.EnumerateFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    /// <param name="Name">The name that the measuring process knows.</param>
    /// <param name="Title">The printed title.</param>
    /// <param name="Unit">The unit of both values.</param>
    /// <param name="Goal">The goal for the ratio of this build to the other: a maximum for times and sizes, a minimum for the rest. For a count, the minimum of this build alone.</param>
    /// <param name="Parts">The names of its values, if there are several; the goal applies to the first.</param>
    private sealed record Figure(string Name, string Title, string Unit, double Goal, params string[] Parts)
    {
        private bool IsCount => Unit.StartsWith("of ", StringComparison.Ordinal);

        private bool LessIsBetter => Unit is "us" or "KiB";

        public void Print(GoalTable table, List<string[]> theirs, List<string[]> ours)
        {
            table.Section(Title);
            for (var part = 0; part < Math.Max(1, Parts.Length); part++)
            {
                var (before, now) = (Median(theirs, part), Median(ours, part));
                var name = Parts.Length == 0 ? "" : Parts[part];
                table.Figure($"{name} theirs, ours".TrimStart(), $"{before,10:N0} {now,10:N0} {Unit}");
                if (part > 0)
                {
                    continue;
                }

                if (IsCount)
                {
                    table.AtLeast("ours", now, Goal, Unit);
                }
                else if (LessIsBetter)
                {
                    table.AtMost("ours to theirs", now / before, Goal, "x");
                }
                else
                {
                    table.AtLeast("ours to theirs", now / before, Goal, "x");
                }
            }
        }

        private static double Median(List<string[]> rounds, int part) => Rounds.Median(rounds.Select(fields => double.Parse(fields[part], CultureInfo.InvariantCulture)));
    }
}

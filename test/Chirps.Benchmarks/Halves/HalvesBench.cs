using System.Globalization;
using Chirps.Benchmarks.Network;
using Chirps.Benchmarks.Transport;

namespace Chirps.Benchmarks.Halves;

/// <summary>Tests that an Orleans cluster that is cut in half recovers no worse with the failover of Chirps than without it.</summary>
internal static class HalvesBench
{
    private const int CutSeconds = 60;

    /// <summary>The differences between two runs of the same cluster.</summary>
    private const double NoisePercent = 5;
    private const double NoiseSeconds = 10;

    private static readonly TimeSpan _watch = TimeSpan.FromSeconds(60);

    private static readonly (HalvesTable Table, string Name)[] _tables =
    [
        (HalvesTable.Shared, "both halves reach the membership table, a shared file"),
        (HalvesTable.FirstSilo, "the membership table is in the first silo (development clustering), so that the other half does not reach it"),
    ];

    /// <param name="choices">The duration of the cut in seconds, and the tables to test.</param>
    public static async Task<int> RunAsync(string[] choices)
    {
        if (NetworkLab.Missing is { } missing)
        {
            Console.Error.WriteLine(missing);
            return 1;
        }

        var seconds = choices.Select(static choice => int.TryParse(choice, CultureInfo.InvariantCulture, out var number) ? number : 0).FirstOrDefault(static number => number > 0, CutSeconds);
        var wanted = _tables.Where(known => choices.Contains(known.Table.ToString(), StringComparer.OrdinalIgnoreCase)).ToArray();
        var goals = new GoalTable();
        foreach (var (table, name) in wanted.Length == 0 ? _tables : wanted)
        {
            goals.Section($"Four silos, cut in half for {seconds} s; {name}");

            // At the same time, so that other load on the machine affects both.
            var cut = TimeSpan.FromSeconds(seconds);
            var results = await Task.WhenAll(HalvesTrial.RunAsync(HalvesKind.Alone, table, cut, _watch), HalvesTrial.RunAsync(HalvesKind.Chirps, table, cut, _watch));
            var (alone, chirps) = (results[0], results[1]);
            Print(goals, "Orleans alone", alone);
            Print(goals, "with Chirps", chirps);
            goals.AtMost("no worse with Chirps: silos lost", chirps.Lost.Count, alone.Lost.Count, "");
            goals.AtMost("no worse with Chirps: calls not answered", chirps.FailedPercent, Math.Round(alone.FailedPercent + NoisePercent, 1), "%");
            if (alone.Whole is { } whole)
            {
                goals.AtMost("no worse with Chirps: until all are answered", chirps.Whole?.TotalSeconds ?? double.PositiveInfinity, Math.Round(whole.TotalSeconds + NoiseSeconds, 1), "s");
            }
        }

        goals.Summary();
        return 0;
    }

    private static void Print(GoalTable goals, string name, HalvesResult result)
    {
        var lost = string.Join(", ", result.Lost.Select(static silo => $"silo {silo.Key + 1} after {silo.Value.TotalSeconds:F0} s"));
        goals.Figure($"{name}: silos dead or ended", lost.Length == 0 ? "none" : lost);
        goals.Figure($"{name}: calls not answered", $"{result.Failed} of {result.Calls}, {result.FailedPercent:F1} %");
        goals.Figure($"{name}: healed until all are", result.Whole is { } whole ? $"{whole.TotalSeconds:F1} s" : "never: a half has no silo left");
    }
}

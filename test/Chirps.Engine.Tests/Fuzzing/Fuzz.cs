using System.Globalization;
using System.Runtime.CompilerServices;
using Chirps.Engine.Time;
using Xunit.Abstractions;

namespace Chirps.Tests.Fuzzing;

/// <summary>
/// Checks a property with many generated cases. Each case has its own seed, so that a failed one can be repeated alone. The
/// environment variable <c>CHIRPS_FUZZ</c> multiplies the count; <c>CHIRPS_FUZZ_SEED</c> runs only the case with that seed.
/// </summary>
internal static class Fuzz
{
    /// <summary>The seed from which the seeds of the cases are derived.</summary>
    private const ulong BaseSeed = 20260101;

    /// <summary>The multiplier for the number of cases.</summary>
    public static int Times { get; } =
        int.TryParse(Environment.GetEnvironmentVariable("CHIRPS_FUZZ"), NumberStyles.None, CultureInfo.InvariantCulture, out var factor) ? Math.Max(1, factor) : 1;

    /// <summary>Runs the cases.</summary>
    /// <param name="output">Receives the seeds before the first case runs.</param>
    /// <param name="count">Cases without <c>CHIRPS_FUZZ</c>; chosen so that all fuzz tests together take about a second.</param>
    /// <param name="property">Generates a case, and throws if the property does not hold.</param>
    /// <param name="test">Filled in by the compiler.</param>
    /// <exception cref="FuzzCaseFailedException">A case failed. The message has its seed and the command that repeats it.</exception>
    public static void Cases(ITestOutputHelper output, int count, Action<SeededRandom> property, [CallerMemberName] string test = "")
    {
        if (ulong.TryParse(Environment.GetEnvironmentVariable("CHIRPS_FUZZ_SEED"), CultureInfo.InvariantCulture, out var chosen))
        {
            output.WriteLine($"one case, seed {chosen}");
            Run(chosen, property, test);
            return;
        }

        var seeds = new SeededRandom(BaseSeed).Split(test);
        output.WriteLine($"{(long)count * Times} cases of base seed {BaseSeed}; {Replay("<seed of the case>", test)}");
        for (var run = 0L; run < (long)count * Times; run++)
        {
            Run(seeds.NextUInt64(), property, test);
        }
    }

    private static void Run(ulong seed, Action<SeededRandom> property, string test)
    {
        try
        {
            property(new SeededRandom(seed));
        }
        catch (Exception failure)
        {
            throw new FuzzCaseFailedException($"Case {seed} failed. {Replay(seed.ToString(CultureInfo.InvariantCulture), test)}\n{failure.Message}", failure);
        }
    }

    private static string Replay(string seed, string test) => $"Replay: CHIRPS_FUZZ_SEED={seed} dotnet test --filter {test}";
}

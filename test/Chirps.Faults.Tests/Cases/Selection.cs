using System.Globalization;
using Chirps.Faults.Checkers;

namespace Chirps.Faults.Cases;

/// <summary>A case with one setup: one set of processes.</summary>
internal sealed record Run(Setup Setup, FaultCase Case)
{
    public string Name => $"{Setup}/{Case.Name}".ToLowerInvariant();
}

/// <summary>Chooses the runs from the options of <c>./chirps test faults</c>, which arrive as environment variables.</summary>
internal static class Selection
{
    public const string CaseVariable = "CHIRPS_FAULT_CASE";
    public const string MinutesVariable = "CHIRPS_FAULT_MINUTES";
    public const string SeedVariable = "CHIRPS_FAULT_SEED";

    private const double DefaultMinutes = 5;
    private const double SoakMinutes = 30;
    private const double MinutesPerRun = 1;
    private const double MinutesPerCarelessRun = 2; // on a fast machine, so that the runs last about as long as asked, or longer

    /// <summary>How many runs happen at a time. Each needs two cores while its processes start, and the nodes have their default timeouts.</summary>
    public static int Parallelism { get; } = Math.Clamp(Environment.ProcessorCount / 2, 1, 8);

    private static int Seed => int.TryParse(Environment.GetEnvironmentVariable(SeedVariable), CultureInfo.InvariantCulture, out var given) ? given : 1;

    private static double? Minutes => double.TryParse(Environment.GetEnvironmentVariable(MinutesVariable), CultureInfo.InvariantCulture, out var minutes) ? minutes : null;

    public static IReadOnlyList<Run> FromEnvironment()
    {
        if (Environment.GetEnvironmentVariable(CaseVariable) is { Length: > 0 } names)
        {
            return [.. names.Split(',').SelectMany(Named).DistinctBy(static run => run.Name)];
        }

        return [.. Seeded(Seed).Take((int)Math.Ceiling((Minutes ?? DefaultMinutes) * Parallelism / MinutesPerRun))];
    }

    /// <summary>Returns the soak runs of both setups, or of the one that is named as the case.</summary>
    public static IEnumerable<Run> SoakFromEnvironment()
    {
        var soak = SoakCase.Of(Minutes ?? SoakMinutes);
        return Environment.GetEnvironmentVariable(CaseVariable) is { Length: > 0 } setup ? [new Run(Enum.Parse<Setup>(setup.Split('/')[0], ignoreCase: true), soak)] : RunsOf(soak);
    }

    /// <summary>Returns the runs of <c>all</c>, <c>kill</c>, <c>random-17</c> or <c>orleans/kill</c>.</summary>
    public static IEnumerable<Run> Named(string name)
    {
        if (name is CarelessCases.Embedded or CarelessCases.Postgres)
        {
            return Alternating(Seed, seed => CarelessCases.Of(name, seed)).Take((int)Math.Ceiling((Minutes ?? DefaultMinutes) * Parallelism / MinutesPerCarelessRun));
        }

        var wanted = name.Split('/')[^1];
        var cases = NamedCases.All.Append(RandomCases.Find(wanted) ?? CarelessCases.Find(wanted)).OfType<FaultCase>().Where(one => wanted == "all" || one.Name == wanted);
        var runs = cases.SelectMany(RunsOf).Where(run => name == wanted || name.Equals($"{run.Setup}/{wanted}", StringComparison.OrdinalIgnoreCase)).ToArray();
        return runs.Length > 0
            ? runs
            : throw new ArgumentException(
                $"There is no case '{name}'. The cases are: {string.Join(", ", NamedCases.All.Select(static one => one.Name))}, random-SEED, careless, careless-postgres, or all. "
                    + "Put mesh/ or orleans/ in front to run one setup.");
    }

    /// <summary>Returns runs without end: the healthy ones, then the other named ones in the seed's order with a random sequence after every four, then only random sequences.</summary>
    public static IEnumerable<Run> Seeded(int seed)
    {
        var named = NamedCases.All.Where(static one => one != NamedCases.Healthy).Except(PostgresCases.All).SelectMany(RunsOf).ToArray();
        new Random(seed).Shuffle(named);
        named = [.. named, .. PostgresCases.All.SelectMany(RunsOf)]; // last, because each takes several minutes
        var random = Alternating(seed, RandomCases.Of);
        var mixed = named.Chunk(4).Zip(random, static (some, one) => some.Append(one)).ToArray();
        return RunsOf(NamedCases.Healthy).Concat(mixed.SelectMany(static runs => runs)).Concat(random.Skip(mixed.Length));
    }

    private static IEnumerable<Run> Alternating(int seed, Func<int, FaultCase> sequenceOf)
        => Enumerable.Range(0, 1000).Select(index => new Run(index % 2 == 0 ? Setup.Mesh : Setup.Orleans, sequenceOf((seed * 1000) + index)));

    private static IEnumerable<Run> RunsOf(FaultCase one) => one.Setups.Select(setup => new Run(setup, one));
}

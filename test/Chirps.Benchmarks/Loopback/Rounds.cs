namespace Chirps.Benchmarks.Loopback;

/// <summary>Runs cases alternately.</summary>
internal static class Rounds
{
    /// <summary>Runs all cases in turn, round by round, so that a disturbance of the machine affects all of them.</summary>
    public static async Task<List<T>[]> TakeTurns<T>(IReadOnlyList<Func<Task<T>>> cases, int rounds)
    {
        var results = cases.Select(_ => new List<T>()).ToArray();
        for (var round = 0; round < rounds; round++)
        {
            for (var index = 0; index < cases.Count; index++)
            {
                results[index].Add(await cases[index]());
            }
        }

        return results;
    }

    public static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToArray();
        return sorted[sorted.Length / 2];
    }
}

namespace Chirps.Benchmarks.Halves;

/// <summary>The result of one cluster.</summary>
/// <param name="Lost">The silos that were declared dead or ended themselves, and how long after the cut.</param>
/// <param name="Calls">The calls made, from the cut on.</param>
/// <param name="Failed">Those without an answer.</param>
/// <param name="Whole">The time from the healing until the start of the last call without an answer; <see langword="null"/> when a half had no silo left.</param>
internal sealed record HalvesResult(IReadOnlyDictionary<int, TimeSpan> Lost, long Calls, long Failed, TimeSpan? Whole)
{
    public double FailedPercent => 100.0 * Failed / Math.Max(1, Calls);
}

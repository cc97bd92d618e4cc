namespace Chirps.Benchmarks.Halves;

/// <summary>A silo's report on itself and the others.</summary>
/// <param name="Made">The number of its finished calls.</param>
/// <param name="Failed">The number of its calls without an answer.</param>
/// <param name="LastFailed">When the last of those began.</param>
/// <param name="Active">The number of silos that it considers active.</param>
/// <param name="Dead">The numbers of the silos that it considers dead.</param>
internal sealed record SiloReport(long Made, long Failed, long LastFailed, int Active, IReadOnlyList<int> Dead);

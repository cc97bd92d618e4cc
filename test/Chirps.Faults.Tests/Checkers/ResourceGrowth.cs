using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>Checks that memory, handles and threads of a long-lived process level off: the last quarter of its samples is not much above the second one.</summary>
internal static class ResourceGrowth
{
    private const int SamplesMin = 20;
    private const double GrowthMax = 1.1;

    /// <summary>Each resource, with the difference that counts as noise.</summary>
    private static readonly (string Name, Func<Resources, long> Read, long Noise)[] _resources =
    [
        ("bytes of heap", static sample => sample.HeapBytes, 2 << 20),
        ("resident bytes", static sample => sample.ResidentBytes, 16 << 20),
        ("handles", static sample => sample.Handles, 8),
        ("threads", static sample => sample.Threads, 4),
    ];

    public static IEnumerable<Finding> Check(History history)
        => Measure(history).Where(static one => one.IsGrowing).Select(one => new Finding("growth", history.EventsEnded, one.Text));

    public static IEnumerable<(string Text, bool IsGrowing)> Measure(History history)
        => from process in history.Of<Resources>().GroupBy(static sample => sample.Process)
           let quarter = process.Count() / 4
           where process.Count() >= SamplesMin
           from resource in _resources
           let early = Median(process.Skip(quarter).Take(quarter).Select(resource.Read))
           let late = Median(process.TakeLast(quarter).Select(resource.Read))
           select ($"{process.Key} had {early:N0} {resource.Name} in its second quarter, and {late:N0} in its last", late > (early * GrowthMax) + resource.Noise);

    private static long Median(IEnumerable<long> values)
    {
        var sorted = values.Order().ToArray();
        return sorted[sorted.Length / 2];
    }
}

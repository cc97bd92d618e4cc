namespace Chirps.Benchmarks.Loopback;

/// <summary>Runs parts of a benchmark separately.</summary>
internal static class Sections
{
    /// <summary>Runs the named sections, or all when none is named, in their own order.</summary>
    public static async Task RunAsync(IReadOnlyCollection<string> names, IEnumerable<(string Name, Func<Task> Run)> sections)
    {
        foreach (var (_, run) in sections.Where(section => names.Count == 0 || names.Contains(section.Name)))
        {
            await run();
        }
    }
}

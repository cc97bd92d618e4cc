using Chirps.Faults.Checkers;
using Chirps.Tests.Architecture;

namespace Chirps.Faults;

/// <summary>A rule that a workload is known to break in a case. All other rules still apply to that cell.</summary>
internal sealed record KnownFailure(string Case, string Workload, string Rule);

/// <summary>Reads <c>known-failures.txt</c>.</summary>
internal static class KnownFailures
{
    public static IReadOnlyList<KnownFailure> All { get; } =
    [
        .. from line in File.ReadLines(Path.Combine(Repository.Root, "test", "Chirps.Faults.Tests", "known-failures.txt"))
           where line.Length > 0 && !line.StartsWith('#')
           let columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static column => column.Split(',')).ToArray()
           from name in columns[0]
           from workload in columns[1]
           from rule in columns[2]
           select new KnownFailure(name, workload, rule),
    ];

    public static bool Cover(IEnumerable<string> cases, Checker checker, Finding finding) => cases.Any(name => All.Contains(new KnownFailure(name, checker.Name, finding.Rule)));
}

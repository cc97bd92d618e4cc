using Chirps.Faults.Cases;
using Chirps.Faults.Checkers;
using Chirps.Faults.Lab;
using Chirps.Tests.Architecture;

namespace Chirps.Faults;

/// <summary>Runs a selection, some runs at a time, as soon as the first of its tests asks for a result. Each run leaves its files in <c>artifacts/faults</c>.</summary>
internal sealed class Suite
{
    private static readonly string _directory = Path.Combine(Repository.Root, "artifacts", "faults");
    private static readonly SemaphoreSlim _slots = new(Selection.Parallelism);
    private static readonly Lock _summaryLock = new();

    private readonly IReadOnlyList<Run> _runs;
    private readonly Lazy<Dictionary<string, Task<Report>>> _reports;

    public Suite(IEnumerable<Run> runs)
    {
        _runs = [.. runs];
        _reports = new(() => _runs.Where(static run => run.Case.Missing is null).ToDictionary(static run => run.Name, TryAsync));
    }

    /// <summary>The runs that this machine cannot do, each with what it lacks.</summary>
    public IEnumerable<Run> Unavailable => _runs.Where(static run => run.Case.Missing is not null);

    /// <summary>Returns the run and the workload of each cell.</summary>
    public TheoryData<string, string> Cells()
    {
        var cells = new TheoryData<string, string>();
        foreach (var run in _runs.Except(Unavailable))
        {
            foreach (var checker in run.Setup.Checkers().Where(checker => checker is not TimedChecker || run.Case.HasTimedLoad))
            {
                cells.Add(run.Name, checker.Name);
            }
        }

        return cells;
    }

    public async Task AssertPassedAsync(string run, string workload)
    {
        var report = await _reports.Value[run];
        var failures = report.Cells.Single(cell => cell.Workload == workload).Failures;

        var group = run.EndsWith("/soak", StringComparison.Ordinal) ? "soak" : "faults";
        Assert.True(failures.Length == 0, $"{Report.Describe(failures)}\n{report.Timeline}\n\nJournals and logs: {DirectoryOf(run)}\nRepeat: ./chirps test {group} --case {run}");
    }

    public static string DirectoryOf(string run) => Path.Combine(_directory, run);

    /// <summary>Waits for a free slot, does a run in its empty folder, and stores the report.</summary>
    public static async Task<Report> RunAsync(string name, Func<string, Task<Report>> trial)
    {
        await _slots.WaitAsync();
        try
        {
            var directory = Directory.CreateDirectory(DirectoryOf(name));
            directory.Delete(recursive: true);
            directory.Create();
            await ChildProcess.RunAsync("sync", "--file-system", directory.FullName); // otherwise the nodes' first syncs wait for the output of the build
            var report = await Task.Run(() => trial(directory.FullName));
            await File.WriteAllTextAsync(Path.Combine(directory.FullName, "report.txt"), report.ToString());
            lock (_summaryLock)
            {
                File.AppendAllLines(Path.Combine(_directory, "summary.txt"), [report.Summary]);
            }

            return report;
        }
        finally
        {
            _slots.Release();
        }
    }

    private static Task<Report> TryAsync(Run run) => RunAsync(run.Name, async directory => new Report(run, await Trial.RunAsync(run, directory)));
}

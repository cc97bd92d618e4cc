using System.Globalization;
using System.Text;
using Chirps.Faults.Cases;
using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults;

/// <summary>The result of one workload in one run.</summary>
/// <param name="Workload">Its name.</param>
/// <param name="ResumedAfter">Seconds from the last event until all its tasks had succeeded again.</param>
/// <param name="Failures">The findings that fail the cell.</param>
/// <param name="Known">The findings that are listed as known failures.</param>
internal sealed record Cell(string Workload, double ResumedAfter, Finding[] Failures, Finding[] Known)
{
    public string Verdict => (Failures.Length, Known.Length) switch
    {
        ( > 0, _) => $"FAILED ({RulesOf(Failures)})",
        (_, > 0) => $"known failure ({RulesOf(Known)})",
        _ => string.Create(CultureInfo.InvariantCulture, $"{ResumedAfter:F1} s"),
    };

    private static string RulesOf(Finding[] findings) => string.Join(", ", findings.Select(static finding => finding.Rule).Distinct());
}

/// <summary>The result of a run, and its description for people.</summary>
internal sealed class Report
{
    private const int ExamplesMax = 6;

    public Report(Run run, History history)
        : this(run.Name, run.Setup, run.Case.Includes, history)
    {
    }

    public Report(string name, Setup setup, IReadOnlyList<string> cases, History history)
    {
        Cells = [.. setup.Checkers().Where(checker => checker is not TimedChecker || history.HasTimedLoad).Select(checker => Check(cases, checker, history))];
        Summary = $"{name,-30} {string.Join(", ", Cells.Select(static cell => $"{cell.Workload} {cell.Verdict}"))}";
        Timeline = string.Join(
            '\n',
            TimelineOf(history).OrderBy(static line => line.At).Select(static line => Line(line.At, line.Text)).Concat(ResourceGrowth.Measure(history).Select(static one => one.Text)));
    }

    public IReadOnlyList<Cell> Cells { get; }

    /// <summary>One line: for each workload, how long it took to resume, or the rules that it broke.</summary>
    public string Summary { get; }

    public string Timeline { get; }

    /// <summary>Lists the first findings of each rule.</summary>
    public static string Describe(IEnumerable<Finding> findings)
    {
        var text = new StringBuilder();
        foreach (var rule in findings.OrderBy(static finding => finding.At).GroupBy(static finding => finding.Rule))
        {
            // Findings that differ only in their numbers are shown once.
            var examples = rule.DistinctBy(static finding => string.Concat(finding.Text.Where(char.IsLetter))).Take(ExamplesMax);
            text.AppendLine(CultureInfo.InvariantCulture, $"{rule.Key}: {rule.Count()} times, last at {rule.Last().At:F3}")
                .AppendJoin('\n', examples.Select(static finding => Line(finding.At, finding.Text)))
                .AppendLine();
        }

        return text.ToString();
    }

    public override string ToString()
        => $"{Summary}\n\n{Timeline}\n\n"
            + string.Concat(Cells.SelectMany(static cell => cell.Failures.Concat(cell.Known).GroupBy(_ => cell.Workload)).Select(static cell => $"== {cell.Key}\n{Describe(cell)}"));

    private static Cell Check(IReadOnlyList<string> cases, Checker checker, History history)
    {
        var findings = checker.Check(history).ToLookup(finding => KnownFailures.Cover(cases, checker, finding));
        return new Cell(checker.Name, checker.ResumedAfter(history), [.. findings[false]], [.. findings[true]]);
    }

    private static IEnumerable<(double At, string Text)> TimelineOf(History history) =>
    [
        .. history.Processes.Select(static process => (process.Started, $"{process.Name} starts")),
        .. history.Processes.Select(static process => (process.Ended, $"{process.Name} has ended: {process.Ending}")),
        .. history.Faults.Select(static fault => (fault.From, string.Create(CultureInfo.InvariantCulture, $"{fault.Kind} {fault.Node} for {fault.Until - fault.From:F1} s"))),
        (history.EventsBegan, "the events begin"),
        (history.EventsEnded, "the events have ended"),
        (history.LoadEnded, "the load ends"),
    ];

    private static string Line(double at, string text) => string.Create(CultureInfo.InvariantCulture, $"  {at:F3}  {text}");
}

using System.Text;
using System.Text.RegularExpressions;
using Chirps.Tests.Architecture;
using Chirps.Tests.Released;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Operations;

/// <summary>
/// The tables of metrics and log events in the documents match the program. <c>CHIRPS_ACCEPT=1</c> updates them, and keeps the manually
/// written column of log events.
/// </summary>
public sealed partial class ReferenceTests(ExportedMetrics metrics) : IClassFixture<ExportedMetrics>
{
    private const string Unexplained = "?";

    private static readonly IReadOnlyList<LoggerMessageAttribute> _events = [.. LogText.Events(LogText.Assemblies).Select(one => one.Event)];

    [Fact]
    public void The_table_of_metrics_matches_the_exported_ones()
    {
        var table = MetricPage.Table(metrics.Text);

        Assert.Equal(table, Documented("metrics.md", table));
    }

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_metric_of_a_release_is_still_exported_with_its_labels(string version)
    {
        var released = ReleasedVersion.Of(version).Blocks("metrics.txt", () => MetricPage.Blocks(metrics.Text));

        ReleasedVersion.Of(version).AssertKept(
            released.SelectMany(metric => metric.Below.Select(label => $"{metric.Title} {label}").Prepend(metric.Title)),
            MetricPage.Blocks(metrics.Text).SelectMany(metric => metric.Below.Select(label => $"{metric.Title} {label}").Prepend(metric.Title)));
    }

    [Fact]
    public void Every_log_event_has_a_unique_number()
        => Assert.All(_events.GroupBy(one => one.EventId), same => Assert.True(same.Count() == 1, $"event {same.Key}: {string.Join(" | ", same.Select(one => one.Message))}"));

    [Fact]
    public void The_table_of_log_events_is_complete_and_explains_each()
    {
        var former = File.ReadAllText(PathOf("logs.md")).Split('\n')
            .Select(line => RowPattern().Match(line))
            .Where(match => match.Success)
            .ToDictionary(match => int.Parse(match.Groups[1].Value, null), match => match.Groups[2].Value);
        var table = new StringBuilder("| id | level | text | what it means, what to do |\n|---|---|---|---|\n");
        foreach (var one in _events.OrderBy(one => one.EventId))
        {
            var message = one.Message.Replace("|", "\\|", StringComparison.Ordinal);
            table.Append($"| {one.EventId} | {one.Level} | {message} | {former.GetValueOrDefault(one.EventId, Unexplained)} |\n");
        }

        Assert.Equal(table.ToString(), Documented("logs.md", table.ToString()));
        Assert.DoesNotContain($"| {Unexplained} |", table.ToString(), StringComparison.Ordinal);
    }

    /// <summary>Returns the table between the marks of a document, after updating it if requested.</summary>
    private static string Documented(string file, string table)
    {
        var text = File.ReadAllText(PathOf(file));
        if (Environment.GetEnvironmentVariable("CHIRPS_ACCEPT") == "1")
        {
            text = TablePattern().Replace(text, match => $"{match.Groups[1].Value}{table}{match.Groups[3].Value}");
            File.WriteAllText(PathOf(file), text);
        }

        return TablePattern().Match(text).Groups[2].Value;
    }

    private static string PathOf(string file) => Path.Combine(Repository.Root, "docs", "appendix", file);

    [GeneratedRegex(@"^\| (\d+) \|.*(?<!\\)\| (.+) \|$")]
    private static partial Regex RowPattern();

    [GeneratedRegex(@"(<!-- table -->\n)(.*)(<!-- end of table -->)", RegexOptions.Singleline)]
    private static partial Regex TablePattern();
}

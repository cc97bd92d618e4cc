using System.CommandLine;
using Chirps.Base;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Iggy;

namespace Chirps.Silo.Commands.Data;

/// <summary>Commands for the data directory of a stopped node.</summary>
internal static class DataCommand
{
    public static Command Make() => new("data", "Check the files of a stopped node or a backup") { MakeCheck() };

    private static Command MakeCheck()
    {
        var path = new Argument<string>("path") { Description = "A data directory, a folder of it, or a file from 'chirps iggy backup'", HelpName = ArgumentValidation.PathHelp };
        var json = OfflineCommand.JsonOption();
        return new Command("check", "Verify every file, and say what a start would do. Changes nothing") { path, json }.Running(async (parsed, cancellationToken) =>
        {
            var output = parsed.InvocationConfiguration.Output;
            var report = await DataCheck.RunAsync(parsed.GetRequiredValue(path), cancellationToken);
            if (parsed.GetValue(json))
            {
                WriteJson(output, report);
            }
            else
            {
                WriteText(output, report);
            }

            return report.Worst == FileVerdict.Intact ? ExitCode.Ok : ExitCode.Negative;
        });
    }

    private static void WriteJson(TextWriter output, DataReport report)
    {
        var lines = report.Findings.Select(static finding => new Line(finding.Path, finding.Verdict.ToString(), finding.Problem, finding.AtStart));
        foreach (var line in lines.Concat(report.Skipped.Select(static path => new Line(path, "Skipped", "", ""))))
        {
            OfflineCommand.WriteJson(output, line);
        }
    }

    private static void WriteText(TextWriter output, DataReport report)
    {
        foreach (var path in report.Skipped)
        {
            output.WriteLine(DisplayFormat.Line($"skipped     {path}"));
        }

        // The worst come last, where the terminal still shows them.
        var damaged = report.Findings.Where(static finding => finding.Verdict != FileVerdict.Intact).OrderBy(static finding => finding.Verdict).ToList();
        foreach (var finding in damaged)
        {
            var color = finding.Verdict == FileVerdict.Repairable ? "yellow" : "red";
            Terminal.WriteLine(output, "", $"{finding.Verdict,-12}".ToLowerInvariant(), color, DisplayFormat.Line($"{finding.Path}: {finding.Problem}"));
            output.WriteLine(DisplayFormat.Line($"            {finding.AtStart.TrimEnd('.')}."));
        }

        foreach (var note in report.Notes)
        {
            output.WriteLine(DisplayFormat.Line($"note        {note}."));
        }

        var outcome = report.Worst switch
        {
            FileVerdict.Intact => "The data can be used as it is.",
            FileVerdict.Repairable => "A start repairs the damage as described above.",
            FileVerdict.Loss => "Some data may be lost; the rest can be used. Make a copy first.",
            _ => "Some of the data cannot be used until you act. Make a copy first.",
        };
        output.WriteLine($"{report.Findings.Count - damaged.Count} intact, {damaged.Count} damaged. {outcome}");
    }

    private sealed record Line(string Path, string Verdict, string Problem, string AtStart);
}

using Chirps.Base;

namespace Chirps.Silo.Commands.Data;

/// <summary>The result of <see cref="DataCheck"/>.</summary>
/// <param name="Findings">What was checked; at least one.</param>
/// <param name="Skipped">Files and folders that a start does not use.</param>
/// <param name="Notes">What is no damage, but may be a mistake.</param>
internal sealed record DataReport(IReadOnlyList<FileFinding> Findings, IReadOnlyList<string> Skipped, IReadOnlyList<string> Notes)
{
    public FileVerdict Worst => Findings.Max(static finding => finding.Verdict);
}

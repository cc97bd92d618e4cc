using System.Text.RegularExpressions;
using Chirps.Faults.Cases;
using Chirps.Faults.Checkers;
using Chirps.Tests.Architecture;

namespace Chirps.Faults;

public sealed partial class SelectionTests
{
    private static readonly Checker[] _checkers = [.. Enum.GetValues<Setup>().SelectMany(Setups.Checkers)];

    [Fact]
    public void The_manual_has_a_row_for_each_case_and_workload()
    {
        var manual = File.ReadAllText(Path.Combine(Repository.Root, "docs", "contributors", "testing.md"));

        Assert.All(NamedCases.All, one => Assert.Contains($"| `{one.Name}`", manual, StringComparison.Ordinal));
        Assert.All(_checkers, checker => Assert.Matches($@"(?m)^\|[^|]*`{checker.Name}`.*\b{checker.ResumeSeconds} s[^|]*\|\r?$", manual));
    }

    [Fact]
    public void Known_failures_name_cases_and_workloads_that_exist() => Assert.All(KnownFailures.All, static known =>
    {
        Assert.Contains(NamedCases.All, one => one.Name == known.Case);
        Assert.Contains(_checkers, checker => checker.Name == known.Workload);
    });

    [Fact]
    public void A_long_selection_has_every_named_run_once()
    {
        var selected = Selection.Seeded(seed: 5).Take(200).Select(static run => run.Name).Where(static name => !name.Contains("random", StringComparison.Ordinal));

        Assert.Equal(Selection.Named("all").Select(static run => run.Name).Order(), selected.Order());
    }

    /// <summary>Each commit gives the selection another seed. The cases that take too long for it are named in the script.</summary>
    [Fact]
    public void CI_reaches_every_named_run_within_300_commits()
    {
        var script = File.ReadAllText(Path.Combine(Repository.Root, ".ci", "run"));
        var named = CasesOption().Matches(script).SelectMany(static option => option.Groups[1].Value.Split(',')).SelectMany(Selection.Named);
        var selected = Enumerable.Range(1, 300).SelectMany(static seed => Selection.Seeded(seed).Take(5));

        var reached = named.Concat(selected).Select(static run => run.Name);

        Assert.Empty(Selection.Named("all").Select(static run => run.Name).Except(reached));
    }

    [Fact]
    public void The_name_of_a_random_run_repeats_its_events()
    {
        var selected = Selection.Seeded(seed: 5).First(static run => run.Name.Contains("random", StringComparison.Ordinal));

        var repeated = Assert.Single(Selection.Named(selected.Name));

        Assert.Equal(selected.Setup, repeated.Setup);
        Assert.Equal(selected.Case.Includes, repeated.Case.Includes);
    }

    [Fact]
    public void An_unknown_case_is_refused_with_the_list_of_cases()
        => Assert.Contains("lost-disk", Assert.Throws<ArgumentException>(static () => Selection.Named("mesh/lost")).Message, StringComparison.Ordinal);

    [GeneratedRegex("--case ([a-z/,-]+)")]
    private static partial Regex CasesOption();
}

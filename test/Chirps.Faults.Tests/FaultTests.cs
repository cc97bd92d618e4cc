using System.Reflection;
using Chirps.Faults.Cases;
using Chirps.Tests;
using Xunit.Sdk;

namespace Chirps.Faults;

[NeedsSignals]
public sealed class FaultTests
{
    private static readonly Lazy<Suite> _faults = new(static () => new Suite(Selection.FromEnvironment()));
    private static readonly Lazy<Suite> _soak = new(static () => new Suite(Selection.SoakFromEnvironment()));

    public static TheoryData<string, string> FaultCells => _faults.Value.Cells();

    public static TheoryData<string, string> SoakCells => _soak.Value.Cells();

    [Theory]
    [Trait("Group", "faults")]
    [MemberData(nameof(FaultCells))]
    [UnavailableRuns]
    public Task A_workload_keeps_its_promises(string run, string workload) => _faults.Value.AssertPassedAsync(run, workload);

    [Theory]
    [Trait("Group", "soak")]
    [MemberData(nameof(SoakCells))]
    public Task A_workload_keeps_its_promises_while_names_change_and_resources_level_off(string run, string workload) => _soak.Value.AssertPassedAsync(run, workload);

    /// <summary>Reports the selected runs that this machine cannot do as skipped.</summary>
    private sealed class UnavailableRunsAttribute : DataAttribute
    {
        public override string Skip
        {
            get => string.Join(' ', _faults.Value.Unavailable.Select(static run => run.Case.Missing).Distinct());
            set => throw new NotSupportedException();
        }

        public override IEnumerable<object[]> GetData(MethodInfo testMethod) => _faults.Value.Unavailable.Select(static run => new object[] { run.Name, "all" });
    }

    private sealed class NeedsSignalsAttribute : RequirementAttribute
    {
        public override string? Missing => OperatingSystem.IsLinux() ? null : "The fault suite needs Linux.";
    }
}

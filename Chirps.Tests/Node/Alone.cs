using System.Diagnostics;

namespace Chirps.Tests.Node;

/// <summary>Tests that run beside no other one. Those that count the allocations of a whole process also get a separate process, where nothing else allocates.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone
{
    public const string Kind = "Runs";
    public const string Value = "Alone";
    public const string Variable = "CHIRPS_ALONE";
}

/// <summary>A test that only runs in the process that <see cref="AloneTests"/> starts.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class AloneFactAttribute : FactAttribute
{
    public AloneFactAttribute()
    {
        if (Environment.GetEnvironmentVariable(Alone.Variable) is null)
        {
            Skip = $"{nameof(AloneTests)} runs it in a separate process.";
        }
    }
}

[Collection(nameof(Alone))]
public sealed class AloneTests
{
    [Fact]
    public async Task Allocations_are_counted_in_a_separate_process()
    {
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", ["vstest", typeof(AloneTests).Assembly.Location, $"--TestCaseFilter:{Alone.Kind}={Alone.Value}"])
        {
            RedirectStandardOutput = true,
            Environment = { [Alone.Variable] = "1" },
        };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0 && System.Text.RegularExpressions.Regex.IsMatch(output, "Passed: +3,"), output);
    }
}

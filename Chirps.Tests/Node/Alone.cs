using System.Diagnostics;

namespace Chirps.Tests.Node;

/// <summary>Tests that run beside no other one. Those that count the allocations of a whole process also get a separate process, where nothing else allocates.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;

[Collection(nameof(Alone))]
public sealed class AloneTests
{
    [Fact]
    [NeedsQuic]
    [Trait("Group", "processes")]
    public async Task Allocations_are_counted_in_a_separate_process()
    {
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", ["vstest", typeof(AloneTests).Assembly.Location])
        {
            RedirectStandardOutput = true,
            Environment = { [TestGroups.Variable] = TestGroups.Allocations },
        };
        using var process = Process.Start(start)!;
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        Assert.True(process.ExitCode == 0 && System.Text.RegularExpressions.Regex.IsMatch(output, "Passed: +7,"), output);
    }
}

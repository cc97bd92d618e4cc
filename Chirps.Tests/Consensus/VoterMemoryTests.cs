using Chirps.Benchmarks.Leases;

namespace Chirps.Tests.Consensus;

/// <summary>Three voters in processes with a heap of 256 MiB.</summary>
[Trait("Group", "faults")]
[NeedsLinux]
public sealed class VoterMemoryTests
{
    [Theory]
    [InlineData("writes-at-once 100", "31 done, 69 refused")]
    [InlineData("rewrites 10", "31 done, 0 refused")]
    [InlineData("list 99000", "99000 listed")]
    public async Task Voters_with_a_small_heap_survive_a_load_up_to_the_limits(string load, string expected)
    {
        var result = await LeaseLoadBench.MeasureAsync(load, TimeSpan.FromMinutes(5));

        Assert.StartsWith(expected, result, StringComparison.Ordinal);
        Assert.DoesNotContain(LeaseLoadBench.Failed, result, StringComparison.Ordinal);
    }
}
